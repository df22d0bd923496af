/**
 * The values that the key `defaults` stands for. They suit most installations, but are off without
 * that key so that an upgrade changes nothing. A released set never changes; add another instead.
 */
import type { AuthenticatorConfig } from '../config.ts';
import type { Recommendation } from '../config-sources.ts';
import { hasAutomaticRechecks, hasRechecks } from '../sections/authenticator-keys.ts';

/** The values of `defaults`, oldest first. Each set builds on the set before it. */
export const defaultsVersions = ['0.6', '0.7', '0.8', '0.9'] as const;

/** The newest value of `defaults`, which a new installation gets. */
export const newestDefaults = '0.9';

type Table = Readonly<Record<string, unknown>>;

interface Row extends Recommendation {
  /** The first set that has the value. Default: the oldest set. */
  readonly since?: (typeof defaultsVersions)[number];
  /** Only the set `since` has the value, and no later one. */
  readonly isWithdrawn?: true;
  /** Whether the value suits the table that has the key, which is undefined if nobody wrote it. */
  suits?(table: Table | undefined): boolean;
}

export const recommendations: readonly Row[] = [
  {
    key: 'auth.unavailablePolicy',
    value: 'close',
    reason: 'MQTT.js and Zigbee2MQTT then reconnect after a temporary refusal.',
  },
  {
    key: 'auth.storedRights',
    value: true,
    reason:
      'A stored user then has the same rights with a certificate or a token as with its password.',
  },
  {
    key: 'authenticators.*.recheck',
    value: true,
    reason:
      'Connected clients then follow their database or directory. Write false if a password is valid only once.',
    suits: one =>
      hasRechecks(one as unknown as AuthenticatorConfig) &&
      !hasAutomaticRechecks(one as unknown as AuthenticatorConfig),
  },
  {
    key: 'shutdown.notify',
    value: false,
    reason: 'A restart then sends no DISCONNECT, after which some clients would exit.',
    // Only a DISCONNECT can carry the reference.
    suits: shutdown => shutdown?.serverReference === undefined,
  },
  {
    key: 'topics.controlCharacters',
    value: 'refuse',
    reason: "Mosquitto's clients then never get a topic that makes them disconnect.",
  },
  {
    key: 'storage.downtimeDaysMax',
    value: 90,
    reason: 'A longer downtime is then taken for a wrong clock, and nothing expires because of it.',
  },
  {
    key: 'cluster.willGraceSeconds',
    value: 30,
    reason: 'A device that comes straight back after a handover is then not reported as gone.',
    suits: cluster => cluster !== undefined,
  },
  {
    key: 'delivery.sharedStrategy',
    value: 'balanced',
    since: '0.7',
    reason: 'Added workers then take over a backlog, and more homes carry more.',
  },
  {
    key: 'listeners.*.mountResponseTopics',
    value: true,
    since: '0.7',
    reason: 'Requests then cross a mount point, and no response reaches another tenant.',
    suits: listener => listener?.mountPoint !== undefined,
  },
  {
    key: 'presence.perTenant',
    value: true,
    since: '0.8',
    reason: 'Clients of different tenants with one identifier then each have a presence record.',
    suits: presence => presence !== undefined,
  },
  {
    key: 'acl.missingRight',
    value: 'wait',
    since: '0.8',
    reason: 'Devices then work again by themselves after a wrong rule has been corrected.',
  },
  {
    key: 'delivery.workerSilenceSeconds',
    value: 60,
    since: '0.8',
    isWithdrawn: true,
    reason:
      'A slow worker without a window then holds only a few jobs. Later versions leave this out, because it starves thread pools and batch workers.',
  },
];

/**
 * The recommended values for the keys that `written` leaves open. It need not be valid. The values
 * are those of its key `defaults`, or else of {@link newestDefaults}.
 */
export function recommendedFor(written: Table): Recommendation[] {
  const versions: readonly unknown[] = defaultsVersions;
  const chosen = versions.indexOf(written.defaults ?? newestDefaults);
  return recommendations.flatMap(({ key, value, reason, since, isWithdrawn, suits }) => {
    const first = versions.indexOf(since);
    if (first > chosen || (isWithdrawn && first < chosen)) return [];
    const [section, name, nameInItem] = key.split('.');
    const found = written[section];
    const items = Array.isArray(found) ? found : [];
    const tables: [string, Table | undefined][] =
      name === '*'
        ? items.map((item, at) => [key.replace('*', `${at}`), Object(item)])
        : [[key, found as Table | undefined]];
    return tables
      .filter(([, table]) => table?.[nameInItem ?? name] === undefined && (suits?.(table) ?? true))
      .map(([ownKey]) => ({ key: ownKey, value, reason }));
  });
}
