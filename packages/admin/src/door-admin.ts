/** What a cluster node answers at its admin port without a broker: health, metrics and status. */
import type { Server } from 'node:http';
import type { Clock } from '@godwit/runtime';
import { createAdaptorServer, type HttpBindings } from '@hono/node-server';
import { Hono } from 'hono';
import type { AdminAccess } from './admin-server.ts';
import type { ClusterView } from './cluster-view.ts';
import { Access } from './http/access.ts';
import { boundConnections } from './http/bound-connections.ts';
import { Logins } from './http/logins.ts';
import { Problem } from './http/problem.ts';
import { apiPrefix } from './http/route.ts';
import { StreamServer } from './http/stream-server.ts';
import { metricText } from './metrics/metric.ts';
import { measuredStats } from './metrics/stat-metrics.ts';

const connectionsMax = 256;
const noHome = 'this node has no way to a home (the active node of the cluster)';

interface DoorAdminOptions extends AdminAccess {
  readonly clock: Clock;
  readonly cluster: ClusterView;
  readonly isReady: () => boolean;
  readonly isDraining: () => boolean;
}

export class DoorAdmin extends StreamServer {
  readonly #credentials: { close(): void } | undefined;

  constructor(options: DoorAdminOptions) {
    const { tokens, users = [], requestsPerSecondMax, clock } = options;
    const access = new Access(tokens, new Logins(users, 0, clock), requestsPerSecondMax, clock);
    super(httpServer(options, access));
    this.#credentials = options.watchCredentials?.((...fresh) =>
      access.replaceCredentials(...fresh),
    );
  }

  override close(): void {
    this.#credentials?.close();
    super.close();
  }
}

function httpServer({ cluster, isReady, isDraining }: DoorAdminOptions, access: Access): Server {
  const app = new Hono<{ Bindings: HttpBindings }>();
  app.get('/livez', call => call.text('alive\n'));
  app.get('/readyz', call => {
    if (isDraining()) return call.text('not ready: draining\n', 503);
    return isReady() ? call.text('ready\n') : call.text(`not ready: ${noHome}\n`, 503);
  });
  app.get('/metrics', call => {
    access.admit(call.env.incoming, 'metrics');
    const text = measuredStats(cluster.stats()).map(metricText).join('');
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
