/** `godwit setup`: writes a safe configuration with a user and a certificate, and proves it. */
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { argon2Hash, withUser } from '@godwit/auth';
import { systemClock } from '@godwit/runtime';
import { decodeText } from '@godwit/runtime/text-file';
import { portMax } from '@godwit/server';
import { Command, Option } from 'commander';
import { append } from '../arguments/append.ts';
import { integer } from '../arguments/numbers.ts';
import type { CliCommand } from '../cli-command.ts';
import { say } from '../ctl/ctl-command.ts';
import { ExitCode } from '../exit-code.ts';
import { issueOwnCertificate, orderAcmeCertificate } from '../setup/certificates.ts';
import { configText } from '../setup/config-text.ts';
import { makePlan, type Plan, reaches, type SetupFlags, tlsSources } from '../setup/plan.ts';
import { proveConfig, proveLogin } from '../setup/prove.ts';
import { shellWord } from '../setup/run-program.ts';
import { checkService, installService, startService } from '../setup/service.ts';
import { UsageError } from '../usage-error.ts';

export function setupCommand(): CliCommand {
  const parser = new Command('godwit setup')
    .description('Sets up a broker and connects to it. Asks for each choice that no flag makes.')
    .helpOption('--help', 'show this')
    .addOption(new Option('--reach <who>', 'who may reach the broker').choices(reaches))
    .option(
      '--user <name>',
      'the first user; the password is asked for, or read from standard input',
    )
    .option('--no-user', 'no passwords; only with --reach local')
    .addOption(new Option('--tls <source>', 'where the certificate comes from').choices(tlsSources))
    .option('--service', 'install and start a systemd service')
    .option('--no-service', 'only write the files')
    .option('--name <host>', 'a host name or address that clients use; repeatable', append)
    .option('--cert <file>', 'with --tls files: the certificate chain')
    .option('--key <file>', 'with --tls files: the private key')
    .option('--agree-tos', "with --tls acme: accept the authority's terms of service")
    .option('--certbot-arg <argument>', 'with --tls acme: passed on to certbot; repeatable', append)
    .option('--port <port>', 'default: 8883 with TLS, else 1883', integer(1, portMax))
    .option('--dir <folder>', 'with --no-service: where the files go (default: here)')
    .option(
      '--root <folder>',
      'rehearse: put system files below this folder, and start no service',
      '/',
    )
    .option('--replace', 'replace an existing configuration, keeping a copy');
  return { parser, run: () => setup(parser.opts<SetupFlags>()) };
}

async function setup(flags: SetupFlags): Promise<number> {
  const plan = await makePlan(flags);
  const { folder, configFile, login, tls, isService, port } = plan;
  if (isService) checkService(plan);
  if (existsSync(configFile) && !flags.replace)
    throw new UsageError(`${configFile} exists; --replace replaces it and keeps a copy`);
  mkdirSync(folder, { recursive: true });
  const ca = tls === 'own' ? issueOwnCertificate(plan) : undefined;
  if (tls === 'acme') orderAcmeCertificate(plan, flags.certbotArg ?? []);
  const files = await writeConfig(plan);
  if (tls === 'own' || tls === 'acme') files.push(plan.cert, plan.key);
  if (isService) installService(plan, files);
  if (isService && plan.root === '/') {
    startService();
    await proveLogin(plan, port);
    say('The service godwit is running, and starts with the machine.');
  } else say(`Start:      godwit serve -c ${shellWord(configFile)}`);
  const host = plan.names[0].includes(':') ? `[${plan.names[0]}]` : plan.names[0];
  const words = [`${tls === 'none' ? 'mqtt' : 'mqtts'}://${host}:${port}`];
  if (ca) words.push('--cafile', ca);
  if (login) words.push('-u', login.username, '-P', 'PASSWORD');
  say(`Connect:    godwit probe ${words.map(shellWord).join(' ')}`);
  say('Dashboard:  http://127.0.0.1:9090');
  if (ca) say(`Copy ${ca} to your devices, so that they trust the broker.`);
  return ExitCode.success;
}

/** Writes the configuration and the first user once a draft has worked. @returns their files */
async function writeConfig(plan: Plan): Promise<string[]> {
  const { folder, configFile, login } = plan;
  const usersFile = join(folder, 'users');
  const hash = login ? await argon2Hash(login.password) : '';
  const others = existsSync(usersFile) ? decodeText(readFileSync(usersFile)) : '';
  const write = (suffix: string): void => {
    const options = { mode: 0o600, flush: true };
    if (login) writeFileSync(usersFile + suffix, withUser(others, login.username, hash), options);
    writeFileSync(configFile + suffix, configText(plan, usersFile + suffix, hash), options);
  };
  const draft = `.draft-${process.pid}`;
  try {
    write(draft);
    await proveConfig(plan, configFile + draft);
  } finally {
    for (const file of [usersFile, configFile]) rmSync(file + draft, { force: true });
  }
  say(
    login
      ? `${login.username} connected to a trial broker; a client without a password was refused.`
      : 'Connected to a trial broker.',
  );
  if (existsSync(configFile)) {
    const copy = `${configFile}.${systemClock.wallMs()}`;
    renameSync(configFile, copy);
    say(`Kept the old configuration as ${copy}`);
  }
  write('');
  say(`Wrote ${configFile}`);
  return login ? [configFile, usersFile] : [configFile];
}
