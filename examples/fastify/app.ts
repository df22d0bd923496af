/**
 * A Fastify application with a broker on its HTTP port. People log in over HTTP and get a cookie;
 * the broker accepts that cookie and asks the database which rooms they may use.
 */
import { createServer } from 'node:http';
import cookie from '@fastify/cookie';
import websocket from '@fastify/websocket';
import type { ClientInfo } from '@godwit/broker';
import { createBroker } from '@godwit/broker/node';
import Fastify, { type FastifyInstance } from 'fastify';
import type { Database } from './database.ts';

interface Credentials {
  readonly name: string;
  readonly password: string;
}

const credentialsSchema = {
  type: 'object',
  required: ['name', 'password'],
  properties: { name: { type: 'string' }, password: { type: 'string' } },
};

/** @param siteOrigin the only origin whose pages may connect */
export async function createApp(database: Database, siteOrigin: string): Promise<FastifyInstance> {
  const app = Fastify({
    forceCloseConnections: true,
    logger: { level: 'warn' },
    // A request that merely offers HTTP/2 stays an ordinary one.
    http: {
      shouldUpgradeCallback: ({ headers }) => headers.upgrade?.toLowerCase() === 'websocket',
    },
  });
  const broker = await createBroker({
    hooks: {
      async authenticate({ http }) {
        const ticket = http?.cookies.login;
        const username = await database.userOf(ticket);
        return username !== undefined && { reasonCode: 0, username, identity: { ticket } };
      },
      isStillWelcome: async client => (await database.userOf(ticketOf(client))) !== undefined,
      authorizePublish: ({ username }, { topic }) => database.isMember(username, topic),
      authorizeSubscribe: ({ username }, { filter }) => database.isMember(username, filter),
      onPublish: (_client, { topic, payload }) => database.save(topic, payload.toString()),
      onProtocolError: ({ clientId }, _code, message) => app.log.warn({ clientId }, message),
    },
  });
  // Browsers may send the cookie from other pages too, so a cookie login needs an origin check.
  const allowsOrigin = (origin: string): boolean => origin === siteOrigin;
  // The plugin answers every upgrade of its server, so it gets one that does not listen.
  const others = createServer();
  app.server.on('upgrade', (request, socket, head) => {
    if (request.url === '/mqtt') broker.handleUpgrade(request, socket, head, { allowsOrigin });
    else others.emit('upgrade', request, socket, head);
  });
  app.addHook('preClose', () => broker.close());
  await app.register(cookie);
  await app.register(websocket, { options: { server: others } });

  app.post<{ Body: Credentials }>(
    '/login',
    { schema: { body: credentialsSchema } },
    async ({ body }, reply) => {
      const ticket = await database.logIn(body.name, body.password);
      if (ticket === undefined) return reply.code(401).send();
      return reply
        .setCookie('login', ticket, {
          httpOnly: true,
          sameSite: 'strict',
          secure: 'auto',
          path: '/',
        })
        .send();
    },
  );
  app.post('/logout', async ({ cookies }, reply) => {
    await database.logOut(cookies.login);
    await broker.reauthorize(client => ticketOf(client) === cookies.login);
    return reply.clearCookie('login').send();
  });
  // The application's own WebSocket shares the port with MQTT.
  app.get('/status', { websocket: true }, socket => socket.send('running'));
  return app;
}

function ticketOf({ identity }: ClientInfo): string {
  return (identity as { ticket: string }).ticket;
}
