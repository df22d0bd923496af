import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import type { ClientInfo, RefusalEntry } from '@godwit/broker';
import { closedAfterTls } from '@godwit/runtime/internal';
import { VirtualClock } from '@godwit/testkit';
import { MosquittoLines } from './mosquitto-lines.ts';

const client: ClientInfo = {
  clientId: 'lamp',
  username: undefined,
  protocolVersion: 5,
  remoteAddress: '10.0.0.2',
  remotePort: 50,
};
const arrival = 'New connection from 10.0.0.2:50 on port 1883.';
const refused = { kind: 'refused', client, reason: 'bad_credentials' } as const;

function bench(types: string[], hasConnections = true) {
  const [written, clock] = [[] as string[], new VirtualClock()];
  const lines = new MosquittoLines(more => written.push(...more), clock);
  lines.settings = { file: '', streams: [], types, hasConnections, timeFormat: null };
  return { lines, written, clock };
}

test("connections read as Mosquitto's", () => {
  const { lines, written } = bench(['all']);
  const user = { ...client, username: 'eyJa.b.c' };
  const connect = { kind: 'accepted', cleanStart: false, keepAlive: 60, isBridge: true } as const;
  lines.connection({ ...connect, client: user }, 1883);
  for (const reason of ['normal', 'keep_alive', 'slow_client'] as const)
    lines.connection({ kind: 'ended', client, reason }, 1883);
  lines.connection({ ...refused, client: { ...client, clientId: '' }, reason: 'protocol' }, 1883);
  lines.connection(refused, 1883);
  for (const detail of [closedAfterTls, 'a text of the client'])
    lines.refusal({ cause: 'handshake', address: '10.0.0.3', detail } as RefusalEntry);
  deepEqual(written, [
    arrival,
    "New bridge connected from 10.0.0.2:50 as lamp (p5, c0, k60, u'(token)').",
    'Client lamp [10.0.0.2:50] disconnected.',
    'Client lamp [10.0.0.2:50] disconnected: exceeded timeout.',
    'Client lamp [10.0.0.2:50] disconnected: slow client.',
    arrival,
    'Client <unknown> [10.0.0.2:50] disconnected: protocol error.',
    arrival,
    'Sending CONNACK to 10.0.0.2 (0, 135)',
    'Client <unknown> disconnected, not authorised.',
    'Client lamp [10.0.0.2:50] disconnected: not authorised.',
    'Client connection from 10.0.0.3 failed: handshake error.',
  ]);
});

test('log_type and connection_messages choose the lines', () => {
  for (const [type, expected] of Object.entries({
    error: ['Error: e'],
    warning: ['Warning: w'],
    information: ['i'],
    notice: [],
    debug: ['about clientId=lamp'],
    subscribe: ['lamp 1 a/#'],
    unsubscribe: ['lamp a/#'],
  })) {
    const { lines, written } = bench([type], false);
    lines.connection(refused, 1883);
    lines.refusal({ cause: 'handshake', address: '10.0.0.3', detail: '' } as RefusalEntry);
    lines.subscribed(client, 'a/#', 1);
    lines.unsubscribed(client, 'a/#');
    for (const level of ['info', 'warn', 'error'] as const)
      lines.record({ level, message: level[0], fields: {} });
    lines.record({ level: 'info', message: 'about', fields: { clientId: 'lamp' } });
    deepEqual(written, expected, type);
  }
});

test("a client's text stays one short word", () => {
  const { lines, written } = bench(['all']);
  lines.subscribed({ ...client, clientId: "a b\n\u2028[ü]'\\" }, 'x'.repeat(300), 0);
  lines.record({ level: 'warn', message: 'a\nb', fields: { topic: 'c', error: 'd e' } });
  lines.record({ level: 'warn', message: 'a', fields: { user: 'b c', error: 'd e' } });
  deepEqual(written, [
    `${String.raw`a\x20b\x0a\u{2028}\x5b`}ü${String.raw`\x5d\x27\x5c`} 0 ${'x'.repeat(256)}…`,
    String.raw`Warning: a b topic=c error="d\x20e"`,
    String.raw`Warning: a user="b\x20c" error="d e"`,
  ]);
});

test('a flood is counted, and hides no refused login', async () => {
  const { lines, written, clock } = bench(['notice']);
  const end = (): void => lines.connection({ kind: 'ended', client, reason: 'normal' }, 1883);
  for (let count = 0; count < 20_000; count += 1) end();
  lines.connection(refused, 1883);
  equal(written.splice(0).length, 2000 + 3);
  await clock.advance(1000);
  end();
  deepEqual(written, [
    'Warning: 18000 more connections were not logged.',
    'Client lamp [10.0.0.2:50] disconnected.',
  ]);
});
