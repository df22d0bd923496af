/** Run by `runtimes.test.ts` on Deno and Bun: sends itself a message over each transport. */
import { connect } from '@godwit/client';
import { connect as connectOnNode } from '@godwit/client/node';

const [webSocketUrl, tcpUrl] = process.argv.slice(2);
const payload = 'godwit'.repeat(30_000);
const ways = [
  { open: connect, url: webSocketUrl },
  { open: connectOnNode, url: webSocketUrl },
  { open: connectOnNode, url: tcpUrl },
];
for (const { open, url } of ways) {
  const client = await open(url, { timeoutMs: 60_000 });
  const messages = await client.subscribe('runtime', { qos: 2 });
  await client.publish('runtime', payload, { qos: 2, timeoutMs: 60_000 });
  for await (const message of messages) {
    if (message.text() !== payload) throw new Error('the message is another one');
    break;
  }
  await client.close();
}
