/**
 * Connects many durable sessions, each again until it is accepted, and then prints how many
 * were resumed. It uses bare sockets: MQTT.js would take more processor time than the cluster.
 *
 *     crowd.ts tcp|tls PREFIX COUNT HOST…
 */
import { connect as connectTcp } from 'node:net';
import { connect as connectTls, createSecureContext } from 'node:tls';
import { systemClock as clock } from '@godwit/runtime';
import { generate } from 'mqtt-packet';

const retryMs = 1_000;
/** With more handshakes in flight, this process itself misses the server's deadline for them. */
const inFlightMax = 500;
const [transport, prefix, count, ...hosts] = process.argv.slice(2);
const secure = {
  port: 8883,
  rejectUnauthorized: false,
  secureContext: createSecureContext({ ca: [], ecdhCurve: 'X25519:P-256' }),
};
let begun = 0;
let accepted = 0;
let resumed = 0;
let retries = 0;

function connect(clientId: string, host: string): void {
  const socket = transport === 'tls' ? connectTls({ host, ...secure }) : connectTcp(1883, host);
  const retry = (): void => {
    retries += 1;
    clock.after(retryMs, () => connect(clientId, host));
  };
  socket.write(generate({ cmd: 'connect', clientId, clean: false, keepalive: 0 }));
  socket.on('error', () => {}).on('close', retry);
  socket.once('data', ([, , sessionPresent, code]: Buffer) => {
    if (code !== 0) return;
    socket.off('close', retry);
    accepted += 1;
    resumed += sessionPresent;
    connectMore();
    if (accepted === Number(count)) console.log(`${resumed} sessions resumed, ${retries} retries`);
  });
}

function connectMore(): void {
  for (; begun < Math.min(Number(count), accepted + inFlightMax); begun += 1)
    connect(`${prefix}-${begun}`, hosts[begun % hosts.length]);
}

connectMore();
