/**
 * Orders the broker's certificate with certbot. certbot remembers a hook that copies each renewal
 * to the broker's files, and the broker reloads them.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { say } from '../ctl/ctl-command.ts';
import { runProgram, shellWord } from '../run-program.ts';
import { writeForBroker } from '../service-user/ownership.ts';
import type { Plan } from './plan.ts';
import type { Rollback } from './rollback.ts';

const hookLine = /^(renew|deploy)_hook\s*=.*\n?/m;

const homeOf = (root: string): string => join(root, 'etc/letsencrypt');
const renewalFile = (root: string): string => join(homeOf(root), 'renewal/godwit.conf');

export function orderAcmeCertificate(
  { root, names, cert, key }: Pick<Plan, 'root' | 'names' | 'cert' | 'key'>,
  extraArgs: readonly string[],
  rollback: Rollback,
): void {
  const copies = [
    [join(homeOf(root), 'live/godwit/privkey.pem'), key],
    [join(homeOf(root), 'live/godwit/fullchain.pem'), cert],
  ];
  // `cp` keeps the owner and mode of a file that exists.
  const hook = copies.map(files => `cp ${files.map(shellWord).join(' ')}`).join(' && ');
  const hasEmail = extraArgs.some(arg => arg.startsWith('--email'));
  const isHookStale = existsSync(renewalFile(root)) && !hookWritesTo(root, cert);
  rollback.remember(cert, key);
  runProgram('certbot', [
    'certonly',
    '--standalone',
    '--non-interactive',
    '--agree-tos',
    '--cert-name=godwit',
    hasEmail ? '--no-eff-email' : '--register-unsafely-without-email',
    `--domains=${names.join()}`,
    `--config-dir=${homeOf(root)}`,
    `--work-dir=${join(root, 'var/lib/letsencrypt')}`,
    `--logs-dir=${join(root, 'var/log/letsencrypt')}`,
    `--deploy-hook=${hook}`,
    // certbot stores a new hook only together with a new certificate.
    ...(isHookStale ? ['--force-renewal'] : []),
    ...extraArgs,
  ]);
  // certbot skips the hook if it already has a current certificate.
  for (const [from, to] of copies) writeForBroker(to, readFileSync(from));
}

/** Removes the hook of an earlier setup with ACME if it would overwrite the plan's certificate. */
export function stopCertbotHook({ root, folder, tls, cert }: Plan, rollback: Rollback): void {
  if (tls === 'acme' || !hookWritesTo(root, folder)) return;
  if (tls !== 'none' && hookWritesTo(root, cert)) {
    const file = renewalFile(root);
    rollback.remember(file);
    writeFileSync(file, readFileSync(file, 'utf8').replace(hookLine, ''));
  }
  say('certbot still renews the earlier certificate. To stop: certbot delete --cert-name godwit');
}

/** Whether the remembered hook copies to `path`, or to a file below it. */
function hookWritesTo(root: string, path: string): boolean {
  try {
    const [line = ''] = hookLine.exec(readFileSync(renewalFile(root), 'utf8')) ?? [];
    return line.includes(` ${shellWord(path).replace(/'$/, '')}`);
  } catch {
    return false;
  }
}
