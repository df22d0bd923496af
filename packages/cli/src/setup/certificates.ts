/** Gets the broker's certificate from OpenSSL or certbot. */
import { existsSync, writeFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { join } from 'node:path';
import type { Plan } from './plan.ts';
import { runProgram, shellWord } from './run-program.ts';

/** Some small devices support only RSA. */
const newKey = ['-newkey', 'rsa:2048', '-nodes', '-keyout'];
/** Apple's systems accept no longer lifetime. */
const certificateDays = '825';
const authorityDays = '7300';

/** Reuses an existing authority, so that devices keep their trust. @returns the authority's file */
export function issueOwnCertificate({ folder, names, cert, key }: Plan): string {
  const [ca, caKey] = [join(folder, 'ca.pem'), join(folder, 'ca-key.pem')];
  const issue = (args: string[], extensions: string[]): string =>
    runProgram('openssl', [
      'req',
      '-x509',
      ...args,
      ...extensions.flatMap(one => ['-addext', one]),
    ]);
  if (!existsSync(ca)) {
    issue(
      [...newKey, caKey, '-out', ca, '-days', authorityDays, '-subj', '/CN=Godwit authority'],
      ['keyUsage=critical,keyCertSign,cRLSign'],
    );
  }
  const altNames = names.map(name => `${isIP(name) ? 'IP' : 'DNS'}:${name}`);
  const withKey = existsSync(key) ? ['-key', key] : [...newKey, key];
  const text = issue(
    [
      ...withKey,
      '-CA',
      ca,
      '-CAkey',
      caKey,
      '-days',
      certificateDays,
      '-subj',
      `/CN=${names[0].slice(0, 64)}`,
    ],
    [
      'basicConstraints=critical,CA:FALSE',
      'extendedKeyUsage=serverAuth',
      `subjectAltName=${altNames.join()}`,
    ],
  );
  writeFileSync(cert, text);
  return ca;
}

/** certbot remembers the hook, so each renewal replaces the files, and the broker reloads them. */
export function orderAcmeCertificate(
  { root, names, cert, key }: Plan,
  extraArgs: readonly string[],
): void {
  const home = join(root, 'etc/letsencrypt');
  // `cp` keeps the owner and mode of a file that exists.
  const copy = (name: string, to: string): string =>
    `cp ${shellWord(join(home, 'live/godwit', name))} ${shellWord(to)}`;
  const hook = `${copy('privkey.pem', key)} && ${copy('fullchain.pem', cert)}`;
  const hasEmail = extraArgs.some(arg => arg.startsWith('--email'));
  runProgram('certbot', [
    'certonly',
    '--standalone',
    '--non-interactive',
    '--agree-tos',
    '--cert-name=godwit',
    hasEmail ? '--no-eff-email' : '--register-unsafely-without-email',
    `--domains=${names.join()}`,
    `--config-dir=${home}`,
    `--work-dir=${join(root, 'var/lib/letsencrypt')}`,
    `--logs-dir=${join(root, 'var/log/letsencrypt')}`,
    `--deploy-hook=${hook}`,
    ...extraArgs,
  ]);
  // certbot skips the hook if it already has a current certificate.
  runProgram('sh', ['-c', hook]);
}
