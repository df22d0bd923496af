/** The parts of a home that follow its configuration, in the order in which they are applied. */

import { isDeepStrictEqual } from 'node:util';
import type { StorageFacts } from '@godwit/admin';
import type { Broker } from '@godwit/broker';
import type { Flows } from '@godwit/flows';
import { systemClock } from '@godwit/runtime';
import type { AccessControl } from '../access/access-control.ts';
import { changeBans } from '../access/change-bans.ts';
import type { Observers } from '../access/observers.ts';
import { logObserver } from '../access/server-hooks.ts';
import type { EventStore } from '../data/event-store.ts';
import { changedLimits } from './changed-limits.ts';
import { chosenLimits } from './chosen-limits.ts';
import type { LiveConfig } from './live-config.ts';
import { type MosquittoState, mosquittoLog, mosquittoQueues } from './mosquitto-parts.ts';
import { hasSameFlows, openFlows } from './open-flows.ts';
import { type OpenedHome, ownLimits } from './open-home.ts';
import type { Part } from './part-list.ts';
import { reservedBytes } from './reserved-memory.ts';
import type { SchemaLoader } from './schema-loader.ts';
import type { SysTopics } from './sys-topics.ts';
import { reportUncleanStart } from './unclean-start.ts';

/** The broker, configuration and storage of one home, to which settings are applied. */
export interface Home
  extends Pick<OpenedHome, 'clock' | 'host' | 'role' | 'storage'>,
    MosquittoState {
  readonly broker: Broker;
  readonly live: LiveConfig;
  readonly access: AccessControl;
  readonly observers: Observers;
  readonly sys: SysTopics;
  /** Null until there is a schema. */
  schemas: SchemaLoader | null;
  /** Null until there is a flow. */
  flows: Flows | null;
  /** Reports free space, damage and backups. Only the first home has this function. */
  storageFacts?: () => StorageFacts;
}

export function homeParts(home: Home): readonly Part[] {
  const everyHome = [
    limits,
    tenants,
    lastMessages,
    rules,
    schemas,
    streams,
    clientLimits,
    log,
    bans,
    files,
    listeners,
    revocations,
  ];
  const firstHome = home.role.isFirst ? [sysTopics, dataDirectory] : [];
  const serving = home.role.isOffline ? [] : [mosquittoLog, mosquittoQueues, flows];
  return [...everyHome, events, ...firstHome, ...serving].map(part => part(home));
}

/**
 * Reads certificates, users and rules again.
 * @returns the errors of the unusable files of users and rules
 */
export function reloadFiles({ host, access }: Home): Promise<readonly string[]> {
  const { reloader, listeners } = host.front;
  return reloader.next(async () => {
    reloader.reloadTracked();
    await listeners.reload();
    return access.reload();
  });
}

function limits({ broker, role, live }: Home): Part {
  return {
    apply({ before, after, isReload }) {
      broker.reserveMemory(reservedBytes(after));
      if (before !== null && !isReload) return;
      broker.setLimits(ownLimits(role, chosenLimits(live.config.limits, live.places)));
    },
  };
}

/** A home keeps retained messages of tenants whose clients it has never served. */
function tenants({ broker }: Home): Part {
  return { apply: ({ after }) => broker.tenants.addListeners(after.listeners) };
}

function lastMessages({ broker }: Home): Part {
  return {
    apply: ({ after: { admin } }) =>
      broker.keepLastMessages(admin.port === undefined ? 0 : admin.lastMessagesBytesMax),
  };
}

function rules({ access, live }: Home): Part {
  return {
    from: 'opened',
    apply: () => access.useRuleSets(live.settings?.takeRuleSetChanges() ?? new Map()),
    close: () => access.close(),
  };
}

function schemas(home: Home): Part {
  return {
    async apply({ before, after, isReload }) {
      if (!isReload && isDeepStrictEqual(before?.schemas, after.schemas)) return;
      if (home.schemas === null && after.schemas?.length) {
        const { SchemaLoader } = await import('./schema-loader.ts');
        home.schemas ??= new SchemaLoader(home.broker, home.host.front);
      }
      await home.schemas?.use(after.schemas ?? []);
    },
    close: () => home.schemas?.close(),
  };
}

function streams({ broker, storage }: Home): Part {
  return {
    from: 'opened',
    async apply({ before, after, isReload }) {
      if (isReload || (storage !== null && before !== after)) await broker.streams.configure(after);
    },
  };
}

function clientLimits({ broker }: Home): Part {
  return {
    from: 'opened',
    apply({ before, after, isReload }) {
      const wanted =
        before === null || isReload
          ? (after.clientLimits ?? [])
          : changedLimits(broker.clientLimits, before.clientLimits, after.clientLimits);
      if (wanted !== null) broker.setClientLimits(wanted);
    },
  };
}

/** Sets the log level, and logs client activity while that level is `debug`. */
function log({ host: { front }, observers }: Home): Part {
  let stopLogging: (() => void) | null = null;
  return {
    async apply({ after, isReload }) {
      if (isReload) await front.log.setLevel(after.log.level);
      if (front.log.has('debug')) stopLogging ??= observers.add(logObserver(front.log));
      else {
        stopLogging?.();
        stopLogging = null;
      }
    },
  };
}

/** The broker gets its first bans with its options. */
function bans({ broker, host }: Home): Part {
  return {
    async apply({ before, after, issues }) {
      if (before === null || before.bans === after.bans) return;
      await changeBans(broker, before.bans, after.bans).catch(({ message }: Error) => {
        host.front.log.error('not all are banned that should be', { error: message });
        issues.push({ place: 'bans', message });
      });
    },
  };
}

function files(home: Home): Part {
  return {
    async apply({ isReload, issues }) {
      if (!isReload) return;
      for (const message of await reloadFiles(home)) issues.push({ place: 'files', message });
    },
  };
}

/** The host opens the first listeners itself. */
function listeners({ host }: Home): Part {
  return {
    async apply({ after, isReload, issues }) {
      if (!isReload) return;
      await host.changeListeners(after.listeners, issues);
      // Another program may have taken an address since the reload tried it.
      const message = host.front.faults.get('listeners');
      if (message !== undefined) issues.push({ place: 'listeners', message });
    },
  };
}

function revocations({ broker, host, clock }: Home): Part {
  let watch: { close(): void } | undefined;
  return {
    async apply({ before, after, isReload }) {
      if (before !== null && !isReload) return;
      const listeners = after.listeners.filter(({ crl }) => crl?.length);
      const module = listeners.length > 0 ? await import('./revocations.ts') : undefined;
      watch?.close();
      watch = module?.watchRevocations(listeners, broker, host.front, clock);
    },
    close: () => watch?.close(),
  };
}

/** Keeps the record of events in the data directory. */
function events({ broker, storage, host, role, clock }: Home): Part {
  const { record } = broker.refusals;
  const { log } = host.front;
  let store: EventStore | undefined;
  return {
    from: 'recovered',
    async apply({ before, after: { cluster } }) {
      const streams = storage?.engine.streams;
      if (before !== null || streams === undefined || host.standIns !== undefined) return;
      const onUncleanStart = (): void => {
        // The threads of a process stop together, so the first home speaks for all.
        if (role.isFirst || cluster) reportUncleanStart(record, log, clock.wallMs(), cluster?.node);
      };
      const { EventStore } = await import('../data/event-store.ts');
      store = new EventStore({ record, streams, clock, log, onUncleanStart });
    },
    async close() {
      if (store === undefined) return;
      await recordLostQueues(broker);
      await store.close();
    },
  };
}

/** Records the longest queues that a stop is about to discard, because the last write precedes that. */
async function recordLostQueues({ metrics, inspector, refusals }: Broker): Promise<void> {
  if (metrics.queuedMessages === 0) return;
  for (const [filter, messages] of inspector.unstoredBacklogs())
    refusals.discarded({ clientId: filter.split('/', 2).join('/') }, 'stop', messages);
  const { items } = await inspector.search({
    isConnected: true,
    order: 'queuedMessages',
    isDescending: true,
    offset: 0,
    limit: 100,
  });
  for (const { clientId, mountPoint, isDurable, queuedMessages } of items) {
    if (isDurable || queuedMessages === 0) continue;
    refusals.discarded({ clientId, mountPoint }, 'stop', queuedMessages);
  }
}

function sysTopics({ sys }: Home): Part {
  return {
    from: 'ready',
    apply({ before, after, isReload }) {
      if (before === null || isReload) sys.start(after.sys.intervalSeconds);
    },
    close: () => sys.stop(),
  };
}

/** Watches the disk and makes the backups. */
function dataDirectory(home: Home): Part {
  const { front, disk, database, standIns } = home.host;
  let close: Part['close'];
  return {
    from: 'ready',
    async apply({ before, after }) {
      const { dataDir, backup } = after.storage;
      if (before !== null || dataDir === undefined || standIns !== undefined) return;
      const { DiskWatch } = await import('../data/disk-watch.ts');
      const { BackupSchedule } = await import('../data/backup/backup-schedule.ts');
      const source = {
        dataDir,
        cluster: disk && after.cluster,
        cacheDir: database && disk!.name,
        budgetBytes: after.limits.memoryBudgetBytes,
        settings() {
          const { config, loaded } = home.live;
          const sources = loaded ? { config: loaded.config, places: loaded.places } : undefined;
          return { config, file: loaded?.file, sources };
        },
        streams: home.storage?.engine.streams,
        accepts: home.storage?.engine.accepts,
      };
      const watch = new DiskWatch(dataDir, systemClock, front.log);
      const backups = backup && new BackupSchedule(backup, source, home.clock, front.log);
      home.storageFacts = () => ({
        ...watch.facts,
        backup: backups?.facts,
        database: database?.(),
      });
      close = () => {
        watch.close();
        return backups?.close();
      };
    },
    close: () => close?.(),
  };
}

function flows(home: Home): Part {
  const { broker, storage, host, live, role } = home;
  let isClosed = false;
  /** A home that was absent during a flow's removal still has its part, which the operator must see. */
  const openForPart = async (): Promise<Uint8Array> => {
    await live.turns.run(async () => {
      if (isClosed || home.flows !== null) return;
      home.flows = await openFlows(live.merged, broker, storage!.engine, host, true);
      await home.flows!.apply(live.merged);
    });
    throw new Error('the flows were not open yet; report again');
  };
  return {
    from: 'ready',
    async apply({ before, after, isReload }) {
      // Applying flows ends their waits for a remote, so other stored changes must not do it.
      if (storage === null || (before !== null && !isReload && hasSameFlows(before, after))) return;
      home.flows ??= await openFlows(after, broker, storage.engine, host);
      // Open flows answer the reports themselves.
      if (home.flows === null && role.isFirst) broker.mesh?.serve('flows/report', openForPart);
      await home.flows?.apply(after);
    },
    close() {
      isClosed = true;
      return home.flows?.close();
    },
  };
}
