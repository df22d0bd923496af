/// <reference lib="esnext.temporal" />
/** The Node programs of the benchmark of every feature. The first argument names one, and gets the others. */
import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { checkerOf, type Reading, writerOf } from './every-feature/plain-services.ts';
import { readingOf, topicOf } from './every-feature/pump.ts';

/** A program listens on a port, or has rounds, which return their number of messages. */
type Started = number | (() => Promise<number>);

const window = 200;
const payload = Buffer.from(readingOf(1));
const topics = Array.from({ length: 1000 }, (_, n) => topicOf(n));

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

/** Counts the messages of `readers` subscribers, and publishes a window whenever all have the last one. */
function bus(readers: number, publish: (topic: string) => void) {
  let [left, onArrived] = [0, (): void => {}];
  const take = (message: { payload: { length: number } }): void => {
    left -= message.payload.length;
    if (left === 0) onArrived();
  };
  const round = async (): Promise<number> => {
    const count = readers === 1 ? 100_000 : 6000;
    for (let n = 0; n < count; n += window) {
      await new Promise<void>(arrived => {
        [left, onArrived] = [window * readers * payload.length, arrived];
        for (let i = 0; i < window; i += 1) publish(topics[(n + i) % topics.length]);
      });
    }
    return count;
  };
  return { take, round };
}

/** Returns a handler that calls `answer` after each window of messages. */
function afterWindows(answer: () => unknown): () => void {
  let count = 0;
  return () => {
    count += 1;
    if (count % window === 0) answer();
  };
}

function tasmotaRows(bytes: Buffer): object[] {
  const { Time, ENERGY } = JSON.parse(`${bytes}`);
  const at = Temporal.PlainDateTime.from(Time)
    .toZonedDateTime('Europe/Berlin')
    .toInstant()
    .toString();
  return Object.entries(ENERGY).map(([name, value]) => ({ name: `ENERGY_${name}`, value, at }));
}

const programs: Record<string, (...args: string[]) => Promise<Started>> = {
  async bus(readers) {
    const broker = await (await import('@godwit/broker/node')).createBroker();
    const { take, round } = bus(Number(readers), topic => broker.publish(topic, payload));
    for (let left = Number(readers); left > 0; left -= 1)
      void broker.subscribe('site/#').each(take);
    return round;
  },
  async aedesBus(readers) {
    const aedes = await (await import('aedes')).Aedes.createBroker();
    const flags = { cmd: 'publish', qos: 0, retain: false, dup: false } as const;
    const { take, round } = bus(Number(readers), topic =>
      aedes.publish({ topic, payload, ...flags }, () => {}),
    );
    for (let left = Number(readers); left > 0; left -= 1) {
      const handle: Parameters<typeof aedes.subscribe>[1] = (message, next) => {
        take(message);
        next();
      };
      await new Promise<void>(done => aedes.subscribe('site/#', handle, done));
    }
    return round;
  },
  async embedded(hook) {
    const { createBroker } = await import('@godwit/broker/node');
    const hooks = hook === 'async' ? { authorizePublish: async () => true } : {};
    const broker = await createBroker({ hooks, limits: { loopDelayMaxMs: 0 } });
    return (await broker.listen('mqtt://127.0.0.1:0')).port;
  },
  async aedes(hook) {
    const aedes = await (await import('aedes')).Aedes.createBroker();
    if (hook === 'async')
      aedes.authorizePublish = (_, __, allow) => queueMicrotask(() => allow(null));
    return listen(createServer({ noDelay: true }, socket => aedes.handle(socket)));
  },
  async receiver(port) {
    const client = await (await import('@godwit/client/node')).connect(`mqtt://127.0.0.1:${port}`);
    const subscription = await client.subscribe('site/#', { qos: 0 });
    void subscription.each(afterWindows(() => client.publish('done', '', { qos: 0 })));
    return 0;
  },
  async mqttjsReceiver(port) {
    const client = await (await import('mqtt')).connectAsync(`mqtt://127.0.0.1:${port}`);
    await client
      .on(
        'message',
        afterWindows(() => client.publish('done', '')),
      )
      .subscribeAsync('site/#');
    return 0;
  },
  async converter(port, name, proto) {
    const client = await (await import('mqtt')).connectAsync(`mqtt://127.0.0.1:${port}`);
    const type = (await import('protobufjs')).default.parse(proto).root.lookupType('Reading');
    client.on('message', (topic, bytes) => {
      const rows = name === 'Protobuf' ? [type.toObject(type.decode(bytes))] : tasmotaRows(bytes);
      for (const row of rows) client.publish(`out/${topic}`, JSON.stringify(row));
    });
    await client.subscribeAsync('site/#');
    return 0;
  },
  async forwarder(port, count, url) {
    const write = await writerOf(new URL(url));
    const client = await (await import('mqtt')).connectAsync(`mqtt://127.0.0.1:${port}`);
    const waiting: Reading[] = [];
    let written = 0;
    const writeAll = async (): Promise<void> => {
      await setImmediate();
      while (waiting.length > 0) {
        const batch = waiting.slice(0, 1000);
        await write(batch);
        waiting.splice(0, batch.length);
        written += batch.length;
      }
      if (written % Number(count) === 0) client.publish('done', '');
    };
    client.on('message', (topic, bytes) => {
      if (waiting.push({ topic, payload: bytes }) === 1) void writeAll();
    });
    await client.subscribeAsync('site/#', { qos: 1 });
    return 0;
  },
  async aedesWithLogins(url) {
    const accepts = await checkerOf(new URL(url));
    const aedes = await (await import('aedes')).Aedes.createBroker();
    aedes.authenticate = (_, name, password, done) =>
      void accepts(`${name}`, `${password}`).then(isRight => done(null, isRight));
    return listen(createServer({ noDelay: true }, socket => aedes.handle(socket)));
  },
  async http() {
    const server = createHttpServer((request, response) => {
      const chunks: Buffer[] = [];
      request
        .on('data', chunk => chunks.push(chunk))
        .on('end', () => {
          const { topic } = JSON.parse(`${Buffer.concat(chunks)}`);
          response.setHeader('content-type', 'application/json').end(JSON.stringify({ topic }));
        });
    });
    return listen(server);
  },
};

const [name, ...args] = process.argv.slice(2);
const started = await programs[name](...args);
process.on('disconnect', () => process.exit());
if (typeof started === 'function')
  process.on('message', () => void started().then(count => process.send!(count)));
process.send!(typeof started === 'number' ? started : 0);
