/** `godwit setup`: writes a safe configuration with a user and a certificate, and proves it. */
import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { withUser } from '@godwit/auth/internal';
import { shellWord } from '@godwit/runtime';
import { readTextFile } from '@godwit/runtime/text-file';
import { Command, Option } from 'commander';
import { append } from '../arguments/append.ts';
import { integer, portMax } from '../arguments/numbers.ts';
import { autoRenewFile, caOf } from '../certificates/own-certificate.ts';
import type { CliCommand } from '../cli-command.ts';
import { say } from '../ctl/ctl-command.ts';
import { ExitCode } from '../exit-code.ts';
import { isInImage } from '../service-user/access-advice.ts';
import { loadAsUser } from '../service-user/check-as-user.ts';
import { handOverData, writeForBroker } from '../service-user/ownership.ts';
import { type ServiceUser, serviceUserOf } from '../service-user/service-user.ts';
import { setAutoRenewal } from '../setup/auto-renewal.ts';
import { orderAcmeCertificate, stopCertbotHook } from '../setup/certbot.ts';
import { administration, hasOwnSettings, replaceConfig } from '../setup/config-file.ts';
import { configText } from '../setup/config-text.ts';
import { issueOwnCertificate, namesOf } from '../setup/own-authority.ts';
import {
  backupSecrets,
  installedMosquitto,
  makePlan,
  type Plan,
  placeForSchedule,
  reaches,
  type SetupFlags,
  type SetupPlace,
  type Takeover,
  tlsSources,
} from '../setup/plan.ts';
import { portWarning } from '../setup/ports.ts';
import { proveConfig, proveLogin } from '../setup/prove.ts';
import { isRenewal, renew } from '../setup/renew-command.ts';
import { restoreInstallation } from '../setup/restore.ts';
import { type Rollback, undoOnStopSignals, withRollback } from '../setup/rollback.ts';
import { addSchedule, planSchedule, type Schedule } from '../setup/schedule.ts';
import {
  checkService,
  createServiceUser,
  installService,
  isLive,
  rememberService,
  shareWithService,
  startService,
} from '../setup/service.ts';
import { takeOverMosquitto } from '../setup/take-over.ts';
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
    .option(
      '--plain [port]',
      'beside TLS, also serve plain MQTT (default: 1883)',
      integer(1, portMax),
    )
    .option('--no-plain', 'serve TLS only')
    .option('--mosquitto [file]', "take over Mosquitto's settings, users and data")
    .option('--no-mosquitto', 'do not offer that')
    .option('--renew', 'only renew the certificate of --tls own; --name adds names')
    .option('--if-due', 'with --renew: only if the certificate expires within 90 days')
    .option('--auto-renew', 'renew that certificate automatically, as a new broker does')
    .option('--no-auto-renew', 'do not, because devices pin its fingerprint')
    .option('--renew-authority', 'let the authority of --tls own last another 20 years')
    .option(
      '--backup <folder>',
      'make daily backups there; by itself, adds them to an existing broker',
    )
    .option('--recovery-key-file <file>', 'write a new recovery key there instead of printing it')
    .option('--no-backup', 'make no backups')
    .addOption(
      new Option(
        '--backup-secrets <how>',
        'how backups hold the configuration and its keys (default: encrypted)',
      ).choices(backupSecrets),
    )
    .addOption(
      new Option('--restore <backup>', 'bring back the whole installation from a backup').conflicts(
        'reach user tls plain mosquitto renew renewAuthority autoRenew backup backupSecrets name cert key port dir'.split(
          ' ',
        ),
      ),
    )
    .option('--yes', 'with --restore: do not ask; overwriting also needs --replace')
    .option('--service', 'install and start a systemd service')
    .option('--no-service', 'only write the files')
    .option('--name <host>', 'a host name or address that clients use; repeatable', append)
    .option('--cert <file>', 'with --tls files: the certificate chain')
    .option('--key <file>', 'with --tls files: the private key')
    .option('--agree-tos', "with --tls acme: accept the authority's terms of service")
    .option('--certbot-arg <argument>', 'with --tls acme: passed on to certbot; repeatable', append)
    .option('--port <port>', 'default: 8883 with TLS, else 1883', integer(1, portMax))
    .option(
      '--dir <folder>',
      'with --no-service, except for --restore: where the files go (default: here)',
    )
    .option(
      '--root <folder>',
      'rehearse: put system files below this folder, and start no service',
      '/',
    )
    .option('--replace', 'replace an existing configuration, keeping a copy');
  return { parser, run: () => setup(parser.opts<SetupFlags>()) };
}

async function setup(flags: SetupFlags): Promise<number> {
  const place = await placeForSchedule(flags);
  if (flags.restore !== undefined) await restoreInstallation(flags.restore, flags);
  else if (isRenewal(flags)) await renew(flags);
  else if (place && hasOwnSettings(place.configFile)) await scheduleOnly(place, flags);
  else await setUpBroker(flags);
  return ExitCode.success;
}

/** Adds backups to an existing broker, and leaves its other settings alone. */
async function scheduleOnly(place: SetupPlace, flags: SetupFlags): Promise<void> {
  const { configFile } = place;
  if (place.isService) checkService(place);
  const schedule = await planSchedule(place, flags);
  await withRollback(async rollback => {
    using _signals = undoOnStopSignals(rollback);
    if (isLive(place)) rememberService(rollback);
    replaceConfig(configFile, readTextFile(configFile), rollback);
    await addSchedule(place, schedule!, serviceUserOf(configFile), rollback);
    if (isLive(place)) startService(rollback);
  });
  if (isLive(place)) say('The service has restarted.');
  else say(`Restart the ${isInImage() ? 'container' : 'broker'} to begin.`);
}

async function setUpBroker(flags: SetupFlags): Promise<void> {
  const plan = await makePlan(flags, place => {
    if (place.isService) checkService(place);
    if (!flags.replace && hasOwnSettings(place.configFile))
      throw new UsageError(`${place.configFile} exists; --replace replaces it and keeps a copy`);
  });
  if (flags.autoRenew && !('tls' in plan && plan.tls === 'own'))
    throw new UsageError('--auto-renew needs --tls own');
  const schedule = await planSchedule(plan, flags);
  await withRollback(rollback => carryOut(plan, schedule, flags, rollback));
  if (!plan.isService && 'port' in plan) await warnOfPorts(plan);
}

/** The trial broker uses free ports, so without a service nothing has tried the real ones. */
async function warnOfPorts({ port, plainPort, configFile }: Plan): Promise<void> {
  for (const one of plainPort === undefined ? [port] : [port, plainPort]) {
    const warning = await portWarning(one);
    if (warning !== undefined) say(`Warning: ${warning} in ${configFile}.`);
  }
}

async function carryOut(
  plan: Plan | Takeover,
  schedule: Schedule | undefined,
  flags: SetupFlags,
  rollback: Rollback,
): Promise<void> {
  using _signals = undoOnStopSignals(rollback);
  const { folder, configFile } = plan;
  mkdirSync(folder, { recursive: true });
  const user = plan.isService ? createServiceUser(plan) : undefined;
  if (user) shareWithService([configFile], user);
  if (isLive(plan)) rememberService(rollback);
  const isNew = !('mosquittoConf' in plan);
  const adminPort = isNew
    ? await writeFiles(plan, flags, user, rollback)
    : await takeOverMosquitto(plan, user, rollback);
  if (user) await installService(plan, user, rollback);
  if (schedule) await addSchedule(plan, schedule, user, rollback);
  if (isLive(plan)) {
    startService(rollback);
    if (isNew) for (const url of urlsOf(plan, '127.0.0.1')) await proveLogin(url, plan.login);
    else say('Mosquitto is stopped and disabled. Its files are unchanged.');
    say('The service godwit is running, and starts with the machine.');
  } else if (!isInImage() || folder !== '/etc/godwit')
    say(`Start:      godwit serve -c ${shellWord(configFile)}`);
  if (isNew) sayNextSteps(plan, adminPort);
  if (adminPort !== undefined) say(`Dashboard:  http://127.0.0.1:${adminPort}`);
  if (isLive(plan) && !schedule) say('Back up:    sudo godwit setup --backup FOLDER');
  if (isInImage()) {
    say(
      'These addresses work inside the container. From outside, use the host and a published port.',
    );
    if (!process.env.GODWIT__ADMIN__HOST)
      say(
        'For the dashboard, start with: docker run -p 127.0.0.1:9090:9090 -e GODWIT__ADMIN__HOST=0.0.0.0 ...',
      );
  }
  if (isNew && flags.mosquitto === undefined && installedMosquitto(plan.root))
    say('Mosquitto is installed too. "godwit setup --mosquitto --replace" takes it over instead.');
}

/** Writes certificate, first user and configuration, and proves them. @returns the admin port */
async function writeFiles(
  plan: Plan,
  { certbotArg = [], autoRenew }: SetupFlags,
  user: ServiceUser | undefined,
  rollback: Rollback,
): Promise<number> {
  const { folder, configFile, login, tls } = plan;
  stopCertbotHook(plan, rollback);
  const omitsRoot = tls === 'own' && mayOmitRoot(plan);
  if (tls === 'own') certify(plan, autoRenew, rollback);
  if (tls === 'acme') orderAcmeCertificate(plan, certbotArg, rollback);
  const admin = await administration(configFile, login);
  const usersFile = join(folder, 'users');
  if (admin.user) {
    const others = existsSync(usersFile) ? readTextFile(usersFile) : '';
    rollback.remember(usersFile);
    writeForBroker(usersFile, withUser(others, admin.user.name, admin.user.passwordHash));
  }
  const ownPems = tls === 'own' || tls === 'acme' ? [plan.cert, plan.key] : [];
  if (user) shareWithService([usersFile, ...ownPems], user);
  handOverData(plan.dataDir, user);
  replaceConfig(configFile, configText(plan, usersFile, admin, omitsRoot), rollback);
  await proveConfig(plan, configFile);
  // The folder of a rehearsal may be closed to the service's user.
  if (isLive(plan)) await loadAsUser(user, { file: configFile });
  say(
    login
      ? `${login.username} connected to a trial broker; a client without a password was refused.`
      : 'Connected to a trial broker.',
  );
  return admin.port;
}

/** A device of an existing installation may look for the root in the chain that the broker sends. */
function mayOmitRoot({ folder, configFile }: Plan): boolean {
  const old = existsSync(configFile) ? readTextFile(configFile) : '';
  return !existsSync(caOf(folder)) || /^\s*completeChain\s*=\s*false/m.test(old);
}

/** A second setup keeps the names that devices may use, and the choice about renewals. */
function certify(plan: Plan, autoRenew: boolean | undefined, rollback: Rollback): void {
  const isNew = !existsSync(caOf(plan.folder));
  const kept = earlierNames(plan.cert).filter(name => !plan.names.includes(name));
  issueOwnCertificate({ ...plan, names: [...plan.names, ...kept] }, rollback);
  if (kept.length > 0) say(`The certificate keeps its other names: ${kept.join(', ')}`);
  setAutoRenewal(plan, autoRenew ?? (isNew || existsSync(autoRenewFile(plan.folder))), rollback);
}

/** The names in an existing certificate; none if it is missing or damaged. */
function earlierNames(cert: string): string[] {
  try {
    return namesOf(cert);
  } catch {
    return [];
  }
}

function urlsOf({ tls, port, plainPort }: Plan, name: string): string[] {
  const host = name.includes(':') ? `[${name}]` : name;
  const first = `${tls === 'none' ? 'mqtt' : 'mqtts'}://${host}:${port}`;
  return plainPort === undefined ? [first] : [first, `mqtt://${host}:${plainPort}`];
}

function sayNextSteps(plan: Plan, adminPort: number | undefined): void {
  const { folder, login, tls, isService } = plan;
  const ca = tls === 'own' ? join(folder, 'ca.pem') : undefined;
  const sudo = isService ? 'sudo ' : '';
  for (const url of urlsOf(plan, plan.names[0])) {
    const words = [url];
    if (ca && url.startsWith('mqtts:')) words.push('--cafile', ca);
    if (login) words.push('-u', login.username, '-P', 'PASSWORD');
    say(`Connect:    godwit probe ${words.map(shellWord).join(' ')}`);
  }
  if (login) {
    const admin = `--user ${shellWord(login.username)} --url http://127.0.0.1:${adminPort}`;
    say(`Add a user: godwit ctl add-user NAME --allow 'publish,subscribe:home/#' ${admin}`);
  }
  if (ca) say(`Trust:      copy ${ca} to the devices that use TLS`);
  if (ca && existsSync(autoRenewFile(folder)))
    say(
      `Renewal:    automatic; if devices pin the fingerprint, run ${sudo}godwit setup --no-auto-renew`,
    );
  else if (ca) say(`Renew:      ${sudo}godwit setup --renew, within 825 days; or use --auto-renew`);
}
