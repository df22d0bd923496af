/** What a cluster node answers at its admin port without a broker: health, metrics and status. */
import type { Server } from 'node:http';
import type { Clock } from '@godwit/runtime';
import { createAdaptorServer, type HttpBindings } from '@hono/node-server';
import { Hono } from 'hono';
import type { AdminAccess } from './admin-server.ts';
import type { ClusterView } from './cluster-view.ts';
import type { HomeAdmin } from './homes/home-admin.ts';
import { labelledMetrics } from './homes/merged-metrics.ts';
import { Access } from './http/access.ts';
import { boundConnections } from './http/bound-connections.ts';
import { Logins } from './http/logins.ts';
import { Problem } from './http/problem.ts';
import { apiPrefix } from './http/route.ts';
import { StreamServer } from './http/stream-server.ts';
import { type Measurement, metricsText } from './metrics/metric.ts';
import { measuredStats } from './metrics/stat-metrics.ts';

const connectionsMax = 256;
const noHome = 'this node has no way to a home (the active node of the cluster)';

interface DoorAdminOptions extends AdminAccess {
  readonly clock: Clock;
  readonly cluster: ClusterView;
  /** The homes that run on this node, if the cluster has several. */
  readonly homes?: () => readonly HomeAdmin[];
  readonly isReady: () => boolean;
  readonly isDraining: () => boolean;
}

export class DoorAdmin extends StreamServer {
  readonly #credentials: { close(): void } | undefined;

  constructor(options: DoorAdminOptions) {
    const { tokens, users = [], requestsPerSecondMax, clock } = options;
    const access = new Access(tokens, new Logins(users, 0, clock), requestsPerSecondMax, clock);
    access.trust(options.proxy);
    super(httpServer(options, access));
    this.#credentials = options.watchCredentials?.((newTokens, newUsers, proxy) => {
      access.replaceCredentials(newTokens, newUsers);
      access.trust(proxy);
    });
  }

  override close(): void {
    this.#credentials?.close();
    super.close();
  }
}

/** The metrics of the node and of its own homes. */
async function scrape({ cluster, homes }: DoorAdminOptions): Promise<Measurement[]> {
  const ofNode = measuredStats(cluster.stats());
  const names = new Set(ofNode.map(({ info }) => info.name));
  const ofHomes = labelledMetrics(await Promise.all(homes?.().map(home => home.metrics()) ?? []));
  return [...ofNode, ...ofHomes.filter(({ info }) => !names.has(info.name))];
}

function httpServer(options: DoorAdminOptions, access: Access): Server {
  const { cluster, isReady, isDraining } = options;
  const app = new Hono<{ Bindings: HttpBindings }>();
  app.get('/livez', call => call.text('alive\n'));
  app.get('/readyz', call => {
    if (isDraining()) return call.text('not ready: draining\n', 503);
    return isReady() ? call.text('ready\n') : call.text(`not ready: ${noHome}\n`, 503);
  });
  app.get('/metrics', async call => {
    access.admit(call.env.incoming, 'metrics');
    const text = metricsText(await scrape(options));
    return call.body(text, 200, { 'content-type': 'text/plain; version=0.0.4; charset=utf-8' });
  });
  app.get(`${apiPrefix}/cluster`, call => {
    access.admit(call.env.incoming, 'read');
    return call.json(cluster.status());
  });
  app.notFound(() => new Problem(503, noHome).response());
  app.onError(error =>
    (error instanceof Problem ? error : new Problem(500, error.message)).response(),
  );
  const server = createAdaptorServer({
    fetch: app.fetch,
    // HAProxy's health check sends no Host header by default.
    hostname: 'localhost',
    overrideGlobalObjects: false,
  }) as Server;
  // The next request of this client may be one for the home.
  server.prependListener('request', (_, response) => response.setHeader('connection', 'close'));
  boundConnections(server, connectionsMax);
  return server;
}
