/** `godwit cluster init` and `join`: make this machine part of a cluster, and start it. */
import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { systemClock } from '@godwit/runtime';
import { readTextFile } from '@godwit/runtime/text-file';
import { loadConfig } from '@godwit/server';
import {
  type ClusterConfig,
  callMember,
  checkMachine,
  foundCluster,
  type JoinToken,
  NotYet,
  parseToken,
  pinnedAuthority,
  prepareJoin,
  unpackSettings,
  withDefaults,
} from '@godwit/server/cluster';
import { say } from '../ctl/ctl-command.ts';
import { ExitCode } from '../exit-code.ts';
import { shellWord } from '../run-program.ts';
import { handOverData, writeForBroker } from '../service-user/ownership.ts';
import type { ServiceUser } from '../service-user/service-user.ts';
import { administration, hasOwnSettings, replaceConfig } from '../setup/config-file.ts';
import { Rollback } from '../setup/rollback.ts';
import {
  createServiceUser,
  installService,
  rememberService,
  shareWithService,
  startService,
  stopService,
} from '../setup/service.ts';
import { UsageError } from '../usage-error.ts';
import { findNatsServer } from './find-nats-server.ts';
import { ClusterCaller, patiently } from './follow-change.ts';
import { showToken, type TokenFlags, tokenTerms } from './machine-changes.ts';
import {
  findPlace,
  type MachinePlace,
  ownLink,
  ownName,
  type PlaceFlags,
} from './machine-place.ts';

interface EnrolFlags extends PlaceFlags {
  readonly name?: string;
  readonly address?: string;
  readonly keepConfig?: boolean;
  readonly start: boolean;
}

export interface InitFlags extends EnrolFlags, TokenFlags {}

export interface JoinFlags extends EnrolFlags {
  readonly tokenFile?: string;
  readonly replace?: string;
  readonly overwrite?: boolean;
}

/** Runs `godwit serve` with a configuration file. Resolves with the exit code. */
export type Serve = (configFile: string) => Promise<number>;

export async function initCluster(flags: InitFlags, serve: Serve): Promise<number> {
  const place = await findPlace(flags);
  const { configFile, dataDir, machine } = place;
  await enrol(place, flags, async rollback => {
    if (flags.start && !place.isService) await checkStopped(place);
    if (!flags.keepConfig) {
      if (place.config?.cluster !== undefined) {
        throw new UsageError(`${configFile} has a [cluster]; remove it, or add --keep-config`);
      }
      const text = withDefaults(place.config === undefined ? '' : readTextFile(configFile), {
        storage: { dataDir },
        admin: { port: (await administration(configFile, undefined)).port },
        // Some clients never reconnect after a DISCONNECT, which each handover would send.
        shutdown: { notify: false },
        cluster: {
          name: 'godwit',
          node: flags.name ?? ownName(),
          link: await ownLink(flags.address),
        },
      });
      replaceConfig(configFile, text, rollback);
    }
    const cluster = await checkedCluster(place);
    rollback.add(() => rmSync(machine.path(''), { recursive: true, force: true }));
    const token = await foundCluster(machine, cluster, tokenTerms(flags));
    say(
      `${cluster.node} at ${cluster.link} is the first machine. It serves alone until two more join.`,
    );
    showToken(token, flags);
  });
  return start(place, flags, serve);
}

export async function joinCluster(
  text: string | undefined,
  flags: JoinFlags,
  serve: Serve,
): Promise<number> {
  const place = await findPlace(flags);
  const { configFile, machine } = place;
  await enrol(place, flags, async (rollback, user) => {
    const isForeign = hasOwnSettings(configFile) && place.config?.cluster === undefined;
    if (isForeign && !flags.overwrite && !flags.keepConfig) {
      throw new UsageError(
        `${configFile} has settings; --overwrite replaces them and keeps a copy`,
      );
    }
    const token = parseToken(text ?? (await tokenIn(flags.tokenFile)));
    const ca = await patiently(() => pinnedAuthority(token));
    if (!flags.keepConfig) {
      // Everybody may read the package's configuration, but the cluster's can hold secrets.
      if (user !== undefined) shareWithService([configFile], user);
      await fetchSettings(place, flags, token, ca, rollback);
    }
    const cluster = await checkedCluster(place);
    const join = await prepareJoin(machine, cluster, token, { ca, replaces: flags.replace });
    if (place.isService) {
      rememberService(rollback);
      stopService();
    }
    await machine.checkUnused();
    await patiently(join);
    say(`The cluster has admitted this machine as ${cluster.node} at ${cluster.link}.`);
    const kept = await machine.setDataAside(systemClock.wallMs());
    if (kept !== null) say(`Its earlier data is not part of the cluster, and is now in ${kept}`);
  });
  return start(place, flags, serve);
}

/** Runs `steps` unless the machine is a member already, and undoes them if they fail. */
async function enrol(
  place: MachinePlace,
  { keepConfig }: EnrolFlags,
  steps: (rollback: Rollback, user: ServiceUser | undefined) => Promise<void>,
): Promise<void> {
  findNatsServer();
  if (place.machine.isMember) {
    say(`${place.dataDir} is part of a cluster already, and stays as it is.`);
    return;
  }
  // A container runs the same command at each start, which must not undo its removal.
  if (keepConfig && place.machine.hasLeft) {
    throw new Error(
      `this machine has left its cluster; to join again, delete ${place.machine.path('')}`,
    );
  }
  mkdirSync(place.folder, { recursive: true });
  const user = place.isService ? createServiceUser(place) : undefined;
  const rollback = new Rollback();
  try {
    if (user !== undefined) await installService(place, user, rollback);
    await steps(rollback, user);
  } catch (error) {
    if (!rollback.isEmpty) say('A step failed; undoing the changes on this machine.');
    for (const fault of rollback.run()) say(`Could not undo a step: ${fault}`);
    throw error;
  } finally {
    handOverData(place.dataDir, user);
  }
}

/** @throws Error while a broker uses the data directory, which this process needs as the node */
async function checkStopped({ dataDir, machine }: MachinePlace): Promise<void> {
  if (!existsSync(dataDir)) return;
  await machine.checkUnused().catch(cause => {
    if (cause.code !== 'locked') throw cause;
    throw new Error(`${cause.message}; stop that broker first, or add --no-start`, { cause });
  });
}

async function fetchSettings(
  { configFile, dataDir }: MachinePlace,
  flags: JoinFlags,
  { address, secret }: JoinToken,
  ca: string,
  rollback: Rollback,
): Promise<void> {
  const settings = await callMember(address, { ca }, 'settings', { secret });
  const link = await ownLink(flags.address, address);
  const host = link.replace(/^\[|\]?:\d+$/g, '');
  const own = { node: flags.name ?? ownName(), link, host, dataDir };
  for (const [file, content] of unpackSettings(settings, configFile, own)) {
    mkdirSync(dirname(file), { recursive: true });
    if (existsSync(file) && readFileSync(file).equals(content)) continue;
    rollback.remember(file);
    if (existsSync(file)) {
      const copy = `${file}.${systemClock.wallMs()}`;
      rollback.remember(copy);
      writeForBroker(copy, readFileSync(file));
      say(`Kept the old file as ${copy}`);
    }
    writeForBroker(file, content);
    say(`Wrote ${file}`);
  }
}

/** Reads `[cluster]` as the node will, and checks that a log server can run here. */
async function checkedCluster({
  configFile,
  dataDir,
  machine,
}: MachinePlace): Promise<ClusterConfig> {
  const { cluster, storage } = await loadConfig({ file: configFile, environment: process.env });
  if (cluster === undefined || cluster.servers.length > 0) {
    throw new UsageError(
      `${configFile} needs a [cluster] with name, node and link, and no servers`,
    );
  }
  if (resolve(storage.dataDir!) !== dataDir) {
    throw new UsageError(`--data-dir is ${dataDir}, but storage.dataDir is ${storage.dataDir}`);
  }
  await checkMachine(machine, cluster.link);
  return cluster;
}

/** Waits for the file, since the first machine may be starting at the same time. */
function tokenIn(file: string | undefined): Promise<string> {
  if (file === undefined) throw new UsageError('expected the token, or --token-file');
  return patiently(async () => {
    if (existsSync(file)) return readTextFile(file);
    throw new NotYet(`${file} does not exist`);
  });
}

/** Starts the service and follows the join. Without systemd, this process becomes the node. */
async function start(place: MachinePlace, flags: EnrolFlags, serve: Serve): Promise<number> {
  const { configFile, isService, machine } = place;
  const command = isService
    ? 'systemctl restart godwit'
    : `godwit serve -c ${shellWord(configFile)}`;
  if (!flags.start || !isService)
    say(`${flags.start ? 'Next time, start' : 'Start'} it with: ${command}`);
  if (!flags.start) return ExitCode.success;
  if (!isService) return serve(configFile);
  startService(new Rollback());
  await new ClusterCaller(machine).follow();
  say('The service godwit is running; "godwit cluster status" shows a cluster of three or more.');
  return ExitCode.success;
}
