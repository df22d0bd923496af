/**
 * A fridge that reports its temperature and obeys commands. It does not know who owns it.
 *
 *     PASSWORD=… npm run node examples/tenants/fridge.ts NAME [mqtt://127.0.0.1:1883]
 */

import { declareResponder, ResponseError } from '@godwit/client';
import { connect } from '@godwit/client/node';
import { sleep, systemClock } from '@godwit/runtime';

const [name, url = 'mqtt://127.0.0.1:1883'] = process.argv.slice(2);
let celsius = 4;

const commands = declareResponder(
  `fridges/${name}/command`,
  command => {
    if (command.text() !== 'defrost') throw new ResponseError('unknown command');
    celsius = 9;
    return `${name} is defrosting`;
  },
  { qos: 1, responsePrefix: 'backend/response/' },
);

await using client = await connect(url, {
  clientId: name,
  credentials: { username: name, password: process.env.PASSWORD },
  session: { cleanStart: false, expiryMs: 86_400_000 },
  subscriptions: [commands],
});
console.log(`${name} is connected`);

for (;;) {
  await client.publish(`fridges/${name}/celsius`, `${celsius}`, { qos: 1, retain: true });
  await sleep(systemClock, 1000);
}
