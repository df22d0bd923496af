/** Validates the configuration against its schema, and reports where each error is. */

import {
  clientLimitFault,
  streamFaults,
  topicRuleFaults,
  withWildcards,
} from '@godwit/broker/internal';
import { nearest } from '@godwit/runtime';
import { adminFaults, clusterAdminFaults } from './checks/admin-rules.ts';
import { clusterIssues } from './checks/cluster-rules.ts';
import { databaseFaults } from './checks/database-rules.ts';
import { listenerFaults } from './checks/listener-rules.ts';
import { securityIssues } from './checks/security-rules.ts';
import { storageFaults } from './checks/storage-rules.ts';
import { threadsIssues } from './checks/threads-rules.ts';
import { unboundLoginIssues } from './checks/unbound-logins.ts';
import type { Config } from './config.ts';
import { ConfigError, type ConfigIssue } from './config-error.ts';
import { isNetwork } from './is-network.ts';
import type { Layers } from './layers.ts';
import { expandHomePaths, pathsIn } from './path-keys.ts';
import { readConfig, type SchemaIssue } from './schema.ts';
import { expectation, nodeAt, type Path } from './schema-node.ts';
import { hidden, shownValue } from './shown-config.ts';

const shownLengthMax = 60;
/** Upper bound on the names listed in an error message. */
const listedMax = 32;

/** @throws ConfigError listing every issue */
export async function checkConfig(layers: Layers, skipsListeners = false): Promise<Config> {
  expandHomePaths(layers.value);
  const { config: data, issues: misfits } = readConfig(layers.value);
  const faults = misfits
    .map(issue => faultOf(issue, layers.value))
    .map(({ path, message }) => ({ place: layers.placeOf(path), message }));
  faults.push(...escapedPathIssues(layers));
  if (data !== undefined) {
    if (!skipsListeners) faults.push(...listenerIssues(data, layers));
    faults.push(...(await securityIssues(data, layers)));
    if (!skipsListeners) faults.push(...unboundLoginIssues(data, layers));
    faults.push(...clusterIssues(data, layers));
    faults.push(...retainIssues(data, layers));
    for (const [key, message] of topicRuleFaults(data.topics ?? {}, data.features.retain)) {
      faults.push({
        place: layers.placeOf(['topics', ...key.split('.')]),
        message: `topics.${key} ${message}`,
      });
    }
    faults.push(...threadsIssues(data, layers.placeOf(['threads', 'homes'])));
    faults.push(...banIssues(data, layers), ...streamIssues(data, layers));
    for (const [key, message] of [...storageFaults(data), ...(await databaseFaults(data))]) {
      faults.push({ place: layers.placeOf(key.split('.')), message: `${key} ${message}` });
    }
    faults.push(...clientLimitIssues(data, layers));
    faults.push(...adminIssues(data, layers));
    faults.push(...(await schemaIssues(data, layers)));
    if (data.flows !== undefined || data.remotes !== undefined) {
      const { addImpliedFlows, flowIssues } = await import('./checks/flow-issues.ts');
      addImpliedFlows(data);
      faults.push(...(await flowIssues(data, (path, offset) => layers.placeIn(path, offset))));
    }
  }
  const issues = [...layers.issues, ...faults];
  if (data === undefined || issues.length > 0) throw new ConfigError(issues);
  return data;
}

/** A fault whose message contains its path. */
interface SchemaFault {
  readonly path: Path;
  readonly message: string;
}

/**
 * Checks one table of a list such as `[[flows]]` against the schema, and adds its defaults. The
 * messages name each key by its path within the table.
 */
export function checkTable(list: string, table: object): { value?: object; faults: SchemaFault[] } {
  const given = { [list]: [table] };
  const { config, issues } = readConfig(given);
  if (config !== undefined) return { value: valueAt(config, [list, '0']) as object, faults: [] };
  return { faults: issues.map(issue => faultOf(issue, given, 2)) };
}

/** The error message for an unknown key. */
export function unknownKey(path: Path, shownKey: string = path.join('.')): string {
  const name = path.at(-1) ?? '';
  const siblings = Object.keys(nodeAt(path.slice(0, -1))?.properties ?? {});
  const guess = nearest(name, siblings);
  if (guess !== undefined) return `there is no ${shownKey}; did you mean ${guess}?`;
  const sections = Object.keys(nodeAt([])?.properties ?? {});
  const owners = sections.filter(one => Object.hasOwn(nodeAt([one])?.properties ?? {}, name));
  // A short name such as `port` could be meant for several tables, including those in lists.
  if (path.length <= 2 && owners.length === 1 && /[A-Z]/.test(name))
    return `there is no ${shownKey}; that key belongs under [${owners[0]}]`;
  const isListed = siblings.length > 0 && siblings.length <= listedMax;
  return `there is no ${shownKey}${isListed ? `; expected ${siblings.join(', ')}` : ''}`;
}

/** In double quotes, TOML reads the `\t` of `D:\broker\temp` as a tab, and the `\b` as a backspace. */
function escapedPathIssues(layers: Layers): ConfigIssue[] {
  const message = String.raw`has a control character; write a path with backslashes in single quotes, as 'D:\broker'`;
  return pathsIn(layers.value)
    .filter(({ value }) => /\p{Cc}/u.test(value))
    .map(({ path }) => layers.issueAt(path, { message }))
    .toArray();
}

function listenerIssues({ listeners }: Config, layers: Layers): ConfigIssue[] {
  return listeners.flatMap((listener, at) => {
    const path = ['listeners', `${at}`];
    const given =
      at === 0 && layers.value.listeners === undefined ? {} : valueAt(layers.value, path);
    return listenerFaults(listener, Object.keys(given as object)).map(fault =>
      layers.issueAt(fault.key === '' ? path : [...path, ...fault.key.split('.')], fault),
    );
  });
}

function retainIssues({ features, presence, sparkplug }: Config, layers: Layers): ConfigIssue[] {
  if (features.retain) return [];
  const place = layers.placeOf(['features', 'retain']);
  return [presence ? '[presence]' : [], sparkplug?.aware ? 'sparkplug.aware' : []]
    .flat()
    .map(key => ({ place, message: `${key} needs features.retain` }));
}

function banIssues({ bans, limits }: Config, layers: Layers): ConfigIssue[] {
  if (bans.length > limits.bansMax) {
    const message = `bans is a list of ${bans.length}; limits.bansMax allows ${limits.bansMax}`;
    return [{ place: layers.placeOf(['bans']), message }];
  }
  return bans.flatMap(({ kind, value }, at) => {
    if (kind !== 'address' || isNetwork(value)) return [];
    const path = ['bans', `${at}`, 'value'];
    const found = `${path.join('.')} is ${shown(value)}`;
    const message = `${found}; expected an address or a network as 10.0.0.0/8`;
    return [{ place: layers.placeOf(path), message }];
  });
}

function clientLimitIssues(
  { clientLimits = [], listeners }: Config,
  layers: Layers,
): ConfigIssue[] {
  const mountPoints = [
    ...new Set(listeners.flatMap(one => one.mountPoint ?? []).map(withWildcards)),
  ];
  return clientLimits.flatMap((rule, at) => {
    const fault = clientLimitFault(rule, mountPoints);
    return fault === null ? [] : layers.issueAt(['clientLimits', `${at}`, fault.field], fault);
  });
}

function streamIssues(config: Config, layers: Layers): ConfigIssue[] {
  const faults = streamFaults(config);
  const kind = (['streams', 'queues'] as const).find(one => config[one]?.length);
  if (kind !== undefined && config.storage.dataDir === undefined) {
    faults.push({
      path: `${kind}.0`,
      message: 'needs storage.dataDir, where its messages are kept',
    });
  }
  for (const [at, { from }] of (kind === undefined ? [] : (config.flows ?? [])).entries()) {
    if (!/^\$(stream|queue)\//.test(from)) continue;
    const advice = 'name the topics, and add their past with "godwit ctl flow NAME replay"';
    faults.push({ path: `flows.${at}.from`, message: `cannot be a stream or queue; ${advice}` });
  }
  return faults.map(fault => layers.issueAt(fault.path.split('.'), fault));
}

async function schemaIssues({ schemas = [] }: Config, layers: Layers): Promise<ConfigIssue[]> {
  if (schemas.length === 0) return [];
  const faults = await (await import('./checks/payload-checks.ts')).schemaFaults(schemas, true);
  return faults.map(fault => layers.issueAt(fault.path, fault));
}

function adminIssues(config: Config, layers: Layers): ConfigIssue[] {
  return [...adminFaults(config.admin), ...clusterAdminFaults(config)].map(fault =>
    layers.issueAt(['admin', ...fault.key.split('.')], fault),
  );
}

/** @param hiddenSteps the number of steps at the start of a path that messages leave out */
function faultOf({ path, isUnknownKey }: SchemaIssue, given: object, hiddenSteps = 0): SchemaFault {
  const shownPath = path.slice(hiddenSteps);
  if (isUnknownKey) return { path, message: unknownKey(path, shownPath.join('.')) };
  const node = nodeAt(path);
  const expected = node === undefined ? 'that is not valid' : `expected ${expectation(node)}`;
  const value = valueAt(given, path);
  const found = node?.secret === true ? hidden : shown(value);
  const plural = `${path.at(-1)}s`;
  const hasPlural = Array.isArray(value) && nodeAt(path.slice(0, -1))?.properties?.[plural];
  const lacksQuotes = typeof value === 'number' && node?.enum?.includes(`${value}`);
  const hint = hasPlural ? `; did you mean ${plural}?` : lacksQuotes ? '; put it in quotes' : '';
  const message = `${shownPath.join('.')} is ${found}; ${expected}${hint}`;
  return { path, message };
}

function valueAt(value: unknown, path: Path): unknown {
  return path.reduce((parent, step) => (parent as Record<string, unknown>)[step], value);
}

function shown(value: unknown): string {
  if (value === undefined) return 'missing';
  if (typeof value === 'number') return `${value}`;
  if (Array.isArray(value)) return `a list of ${value.length}`;
  if (typeof value === 'object' && value !== null && !(value instanceof Date)) return 'a table';
  const text =
    JSON.stringify(typeof value === 'string' ? shownValue(value, '') : value) ?? String(value);
  return text.length > shownLengthMax ? `${text.slice(0, shownLengthMax)}…` : text;
}
