/** The rules for `[cluster]` that the schema cannot express. */
import { isLoopback } from '../../loopback.ts';
import { type ClusterConfig, parseAddress, parseUrl, pemFiles } from '../cluster-config.ts';
import { type Config, portMax } from '../config.ts';
import { configLeaves } from '../config-diff.ts';
import { type ConfigIssue, faultOf } from '../config-error.ts';
import { readNodeCertificates } from '../files/node-certificates.ts';
import { FileError } from '../files/tls-files.ts';
import type { Layers } from '../layers.ts';
import { routingIssues } from './routing-rules.ts';

/** The message is worded to follow the key. */
type KeyFault = readonly [key: string, message: string, systemCode?: string | undefined];

export function clusterIssues(config: Config, layers: Layers): ConfigIssue[] {
  const issues = Array.from(faultsOf(config), ([key, message, systemCode]) =>
    layers.issueAt(key.split('.'), { message, systemCode }),
  );
  return (config.cluster?.homes ?? 1) > 1 ? [...issues, ...routingIssues(config)] : issues;
}

function* faultsOf({ cluster, storage, listeners, admin }: Config): Generator<KeyFault> {
  if (cluster === undefined) {
    for (const [key, value] of configLeaves({ storage, listeners })) {
      if (key.endsWith('.ack') && value === 'quorum')
        yield [key, 'is "quorum", which needs [cluster]'];
    }
    return;
  }
  if (storage.dataDir === undefined)
    yield ['cluster', "needs storage.dataDir for this node's copy"];
  for (const key of ['name', 'node'] as const) {
    if (/^[a-z0-9][a-z0-9-]*$/.test(cluster[key])) continue;
    const found = JSON.stringify(cluster[key]);
    yield [`cluster.${key}`, `is ${found}; expected lower-case letters, digits and hyphens`];
  }
  yield* addressFaults(cluster);
  yield* cluster.servers.length === 0
    ? machineFaults(cluster, [...listeners, admin])
    : certificateFaults(cluster);
}

/** The rules for a node that runs its own log server. */
function* machineFaults(
  cluster: ClusterConfig,
  others: readonly { readonly port?: number | undefined }[],
): Generator<KeyFault> {
  const first = parseAddress(cluster.link)?.port ?? Number.NaN;
  const taken = others.find(({ port = 0 }) => port >= first && port <= first + 4);
  if (taken !== undefined) {
    yield [
      'cluster.link',
      `takes the ports ${first} to ${first + 4}, but a listener has ${taken.port}`,
    ];
  }
  if (first > portMax - 4) {
    yield [
      'cluster.link',
      `needs a port of at most ${portMax - 4}, since the node also uses the next four`,
    ];
  }
  for (const key of ['ca', 'cert', 'key'] as const) {
    if (cluster[key] === undefined) continue;
    yield [
      `cluster.${key}`,
      'needs cluster.servers; without them, the node issues its own certificate',
    ];
  }
}

function* addressFaults({ servers, monitors, link }: ClusterConfig): Generator<KeyFault> {
  if (![0, 3, 5].includes(servers.length) || new Set(servers).size < servers.length) {
    yield ['cluster.servers', 'must name 3 or 5 different servers'];
  }
  // The values are not repeated, since a wrong URL may hold a password.
  for (const [at, url] of servers.entries()) {
    if (parseUrl('nats', url) === null) yield [`cluster.servers.${at}`, 'must be nats://host:port'];
  }
  for (const [at, url] of monitors.entries()) {
    if (parseUrl('http', url) === null)
      yield [`cluster.monitors.${at}`, 'must be http://host:port'];
  }
  const host = parseAddress(link)?.host;
  if (host === undefined || host === '0.0.0.0' || host === '::') {
    yield [
      'cluster.link',
      `is ${JSON.stringify(link)}; expected a host:port that other nodes can reach`,
    ];
  }
}

function* certificateFaults(cluster: ClusterConfig): Generator<KeyFault> {
  const { ca, cert, key, link, servers } = cluster;
  if (pemFiles(cluster) !== undefined) {
    try {
      readNodeCertificates(cluster);
    } catch (error) {
      const { message, systemCode } = faultOf(error);
      yield error instanceof FileError
        ? [error.key, error.fault, systemCode]
        : ['cluster', `has unusable certificates: ${message}`];
    }
    return;
  }
  const addresses = [parseAddress(link), ...servers.map(url => parseUrl('nats', url))];
  const outside = addresses.find(address => address !== null && !isLoopback(address.host));
  if ((ca ?? cert ?? key) !== undefined) yield ['cluster', 'needs ca, cert and key together'];
  else if (outside) {
    yield ['cluster', `needs ca, cert and key, because ${outside.host} is not a loopback address`];
  }
}
