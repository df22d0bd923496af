/** Opens what a home needs before it has a broker, and builds that broker. */
import { Broker, type BrokerOptions, type Hooks, type Limits } from '@godwit/broker';
import type { Clock } from '@godwit/runtime';
import { securityOf } from '../access/access-control.ts';
import type { Security } from '../access/security.ts';
import type { Config, StorageConfig } from '../config/config.ts';
import type { LoadedConfig } from '../config/config-sources.ts';
import { warnOfMisplacedData } from '../data/misplaced-data.ts';
import type { OpenStorage } from '../data/open-storage.ts';
import { isDamage, repairAdvice, StorageError } from '../data/storage-error.ts';
import { checkedReaders } from './open-flows.ts';
import type { HomeRole, ServerHost } from './server-host.ts';

/** What is opened before a home has a broker. */
export interface OpenedHome {
  readonly config: Config;
  readonly loaded: LoadedConfig | null;
  readonly clock: Clock;
  readonly host: ServerHost;
  readonly role: HomeRole;
  readonly readers: BrokerOptions['readers'];
  readonly security: Security | null;
  readonly storage: OpenStorage | null;
}

export async function openHome(
  from: Config | LoadedConfig,
  clock: Clock,
  host: ServerHost,
): Promise<OpenedHome> {
  const loaded = 'again' in from ? from : null;
  const config = 'again' in from ? from.config : from;
  const role = host.home ?? { isFirst: true };
  const readers = role.isFirst ? await checkedReaders(config) : {};
  const security = await securityOf(config);
  if (loaded !== null && role.isFirst) warnOfMisplacedData(loaded, host.front.log);
  const storage = await storageOf(config.storage, host, hasTemporaryData(loaded, host));
  return { config, loaded, clock, host, role, readers, security, storage };
}

/** Closes the storage if the broker refuses its options. */
export function newBroker(
  { config, clock, host, role, storage, readers }: OpenedHome,
  hooks: Hooks,
  onFailure: (error: Error) => void,
): Broker {
  const mesh = role.brokerOptions?.mesh;
  try {
    const broker: Broker = new Broker({
      limits: ownLimits(role, config.limits),
      // The homes that a cluster's node runs have one front end.
      memoryGroup: host.front,
      bans: config.bans,
      topics: config.topics,
      presence: config.presence,
      sparkplug: config.sparkplug,
      indexedAttributes: config.attributes.filter(one => one.indexed).map(one => one.name),
      features: config.features,
      ...config.delivery,
      sessionTakeover: config.auth.sessionTakeover,
      unavailablePolicy: config.auth.unavailablePolicy,
      ...(storage !== null && { engine: storage.engine, readers }),
      ack: storage?.engine.accepts.autosaves ? 'memory' : config.storage.ack,
      ackRules: config.storage.ackRules,
      clock,
      willGraceMs: host.willGraceMs ?? 0,
      downtimeDaysMax: config.storage.downtimeDaysMax,
      ...role.brokerOptions,
      // A part of a flow is deleted once it is empty. Until then, its home must not leave.
      ...(mesh && { mesh: { ...mesh, mustStay: () => broker.readers.names.length > 0 } }),
      onFailure: error => {
        host.front.log.error('the data directory failed; nothing is acknowledged any more', {
          error: error.message,
          ...(isDamage(error) && !host.disk && { nextStep: repairAdvice(config.storage.dataDir!) }),
        });
        onFailure(error);
      },
      hooks: host.standIns?.hooks(hooks) ?? hooks,
    });
    return broker;
  } catch (error) {
    storage?.close();
    throw error;
  }
}

/** Returns a home's share of the limits that hold for all homes together. */
export function ownLimits(role: HomeRole, limits: Partial<Limits>): Partial<Limits> {
  return role.limitsOf?.(limits) ?? limits;
}

/** Whether the data directory lasts only for this run, as for a `mosquitto.conf` without persistence. */
function hasTemporaryData(loaded: LoadedConfig | null, host: ServerHost): boolean {
  return loaded?.mosquitto?.isTemporary === true && host.disk === undefined;
}

/** Imports the storage code lazily, so that an in-memory server does not load it. */
async function storageOf(
  config: StorageConfig,
  host: ServerHost,
  isTemporary: boolean,
): Promise<OpenStorage | null> {
  const { dataDir } = config;
  if (dataDir === undefined) return null;
  const { openStorage } = await import('../data/open-storage.ts');
  try {
    return await openStorage(
      dataDir,
      { ...config, isTemporary },
      host.disk,
      host.home?.storagePart,
      host.standIns?.newEngine,
      ({ file, count }) =>
        host.front.log.error(
          'a data file was damaged or missing; the broker goes on without that part',
          {
            file,
            // The audit log and the record of events hold no messages.
            lostMessages: file.startsWith('audit-') ? 0 : count,
          },
        ),
    );
  } catch (error) {
    throw new StorageError(dataDir, error as Error, isDamage(error) && !host.disk);
  }
}
