/** An app that uses both clients. It logs one line for each thing that has worked. */
import { connect, createClient, Requester, respond } from '@godwit/client';
import mqtt from '@godwit/client/mqttjs';
import { scramSha256 } from '@godwit/client/scram';
import { AppState } from 'react-native';

const log = line => globalThis.console.log(line);
const next = (client, event) => new Promise(resolve => client.on(event, resolve, { once: true }));

async function messages(url) {
  const client = await connect(url.replace('//', '//ada:p%40ss@'));
  const states = await client.subscribe('gate/#', { qos: 2 });
  const sender = await mqtt.connectAsync(`${url}?site=north`);
  await sender.publishAsync('gate/tür', 'geöffnet 🚪', { qos: 2 });
  await sender.publishAsync('gate/light', 'on', { qos: 1 });
  await sender.endAsync();
  for await (const message of states) {
    log(`${message.topic}: ${message.text()}`);
    break;
  }
  await new Promise(resolve => void states.each(message => resolve(log(message.text()))));
  await client.close();
}

async function requests(url) {
  const client = await connect(url);
  await respond(client, 'gate/open', () => 'open', { qos: 1 });
  const requester = new Requester(client);
  log((await requester.request('gate/open', '')).text());
  await requester.close();
  await requester.request('gate/open', '').catch(error => log(error.message));
  await client.close();
}

/** Publishes while offline, and is restarted. The back-off would outlast the test. */
async function foreground(url, keyValueStore) {
  const items = new Map();
  const storage = {
    getItem: async key => items.get(key),
    setItem: async (...item) => items.set(...item),
  };
  const start = () =>
    createClient(url, {
      clientId: 'phone',
      session: { expiryMs: 60_000, store: keyValueStore(storage, 'mqtt') },
      reconnect: { minMs: 3_600_000, jitter: 'none' },
    });
  const first = start();
  await first.ready();
  log('offline');
  await next(first, 'down');
  await first.publish('gate/note', 'kept', { qos: 1, retain: true, until: 'stored' });
  await first.close();
  const client = start();
  await next(client, 'down');
  AppState.addEventListener('change', state => state === 'active' && client.reconnect());
  log('foreground');
  const notes = await client.subscribe('gate/note');
  await new Promise(resolve => void notes.each(note => resolve(log(note.text()))));
  await client.close();
}

export async function run(url, keyValueStore) {
  await messages(url);
  await requests(url);
  await foreground(url, keyValueStore);
  try {
    scramSha256('ada', 'secret');
  } catch (error) {
    log(error.message);
  }
}
