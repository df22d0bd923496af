/** An HTTP service in the test's process. Killing it cuts all connections and closes the port. */
import { once } from 'node:events';
import * as http from 'node:http';
import * as https from 'node:https';
import { freePort } from '@godwit/testkit/free-port';
import { startOwned } from '../start-owned.ts';
import type { Certificate } from './certificate.ts';
import { lacks, password, type RemoteUnderTest } from './test-remote.ts';

export type Webhook = Awaited<ReturnType<typeof startWebhook>>;

export interface Request {
  readonly method: string | undefined;
  readonly path: string;
  readonly headers: http.IncomingHttpHeaders;
  readonly body: string;
  readonly status: number;
}

export const webhookUnderTest: RemoteUnderTest = {
  name: 'http',
  keepsPositions: false,
  server: true,
  source: lacks.source,
  barredPlaces: true,
  refused: { payload: 'invalid' },
  doubtful: { payload: 'crash', reason: /HTTP 500 Internal Server Error: no luck$/ },
  unanswered: { payload: 'hang' },
  start: startWebhook,
};

export function startWebhook(certificate?: Certificate) {
  return startOwned(async fixture => {
    const port = await freePort();
    const requests: Request[] = [];
    let isFrozen = false;
    const server = certificate ? https.createServer(certificate) : http.createServer();
    server.on('request', (request: http.IncomingMessage, response: http.ServerResponse) => {
      const chunks: Buffer[] = [];
      request
        .on('data', chunk => chunks.push(chunk))
        .on('end', () => {
          if (isFrozen) return;
          const { url = '', headers } = request;
          const body = Buffer.concat(chunks).toString();
          const status =
            headers.authorization === `Bearer ${webhook.password}` ||
            headers['x-key'] === webhook.password
              ? webhook.statusOf(body, response)
              : 401;
          requests.push({ method: request.method, path: url, headers, body, status });
          if (status > 0) response.writeHead(status).end(status === 500 ? 'no\nluck' : undefined);
        });
    });
    const start = () => once(server.listen(port, '127.0.0.1'), 'listening');
    const kill = () => new Promise(resolve => server.close(resolve).closeAllConnections());
    const signal = (name: string): void => {
      isFrozen = name === 'SIGSTOP';
    };
    const webhook = {
      url: `${certificate ? 'https' : 'http'}://127.0.0.1:${port}/v1`,
      password,
      requests,
      server: { start, kill, signal },
      /** 0: no answer. */
      statusOf: (body: string, { req }: http.ServerResponse): number =>
        req.url === '/v1/barred/site%2F7'
          ? 403
          : ({ invalid: 422, crash: 500, hang: 0 }[body] ?? 204),
      target: async (name: string) => ({
        place: `/${name}`,
        stored: async () =>
          requests
            .filter(({ path, status }) => path === `/v1/${name}` && status === 204)
            .map(({ body }) => body),
      }),
      barredPlaces: async () => [
        {
          place: '/barred/{topic}',
          reason: /^HTTP 403/,
          stored: async () =>
            requests
              .filter(({ path, status }) => path.startsWith('/v1/barred/') && status < 300)
              .map(({ body }) => body),
        },
      ],
    };
    await start();
    fixture.defer(kill);
    return webhook;
  });
}
