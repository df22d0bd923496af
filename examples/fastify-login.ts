/**
 * Starts the application in `fastify/` and uses it with MQTT.js, as its pages would. `npm start`
 * does not install those two libraries:
 *
 *     npm install && npm run node examples/fastify-login.ts
 */
import { once } from 'node:events';
import mqtt, { type MqttClient } from 'mqtt';
import { createApp } from './fastify/app.ts';
import { Database } from './fastify/database.ts';

const siteOrigin = 'https://app.example.com';
const database = new Database();
const app = await createApp(database, siteOrigin);
const httpUrl = await app.listen({ host: '127.0.0.1', port: 0 });
const wsUrl = httpUrl.replace('http', 'ws');

/** Logs in and returns the cookie. */
async function logIn(name: string, password: string): Promise<string> {
  const response = await fetch(`${httpUrl}/login`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ name, password }),
  });
  return response.headers.getSetCookie()[0].split(';')[0];
}

/** A browser adds the cookie and the origin by itself. */
function connect(cookie: string, origin = siteOrigin): Promise<MqttClient> {
  const wsOptions = { origin, headers: { cookie } };
  return mqtt.connectAsync(
    `${wsUrl}/mqtt`,
    { protocolVersion: 5, reconnectPeriod: 0, wsOptions },
    false,
  );
}

async function show(action: string, attempt: Promise<unknown>): Promise<void> {
  const [{ status }] = await Promise.allSettled([attempt]);
  console.log(`${action}: ${status === 'fulfilled' ? 'allowed' : 'refused'}`);
}

const guestCookie = await logIn('guest', 'guest-password');
await show('connect without a cookie', connect(''));
await show('connect from another site', connect(guestCookie, 'https://other.example.com'));

const guest = await connect(guestCookie);
const editor = await connect(await logIn('editor', 'editor-password'));
await editor.subscribeAsync(['rooms/lobby', 'rooms/staff'], { qos: 1 });
const received = new Promise(resolve =>
  editor.once('message', (topic, payload) => resolve(`${topic} ${payload.toString()}`)),
);
await show('guest reads rooms/#', guest.subscribeAsync('rooms/#'));
await show('guest writes to rooms/staff', guest.publishAsync('rooms/staff', 'psst', { qos: 1 }));
await show('guest writes to rooms/lobby', guest.publishAsync('rooms/lobby', 'hello', { qos: 1 }));
console.log('editor received:', await received);
console.log('saved:', database.history.join());

const statusSocket = new WebSocket(`${wsUrl}/status`);
const [event] = await once(statusSocket, 'message');
console.log('status:', event.data);
statusSocket.close();

const reason = new Promise<number>(resolve =>
  guest.once('disconnect', ({ reasonCode = 0 }) => resolve(reasonCode)),
);
await fetch(`${httpUrl}/logout`, { method: 'POST', headers: { cookie: guestCookie } });
console.log(`guest after logout: disconnected with 0x${(await reason).toString(16)}`);

guest.end(true);
await editor.endAsync();
await app.close();
