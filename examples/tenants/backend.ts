/**
 * One backend for all tenants. A person asks it to defrost a fridge, and it commands that fridge.
 *
 *     PASSWORD=… npm run node examples/tenants/backend.ts [mqtt://127.0.0.1:1884]
 */
import { randomUUID } from 'node:crypto';
import { Requester, ResponseError, respond } from '@godwit/client';
import { connect } from '@godwit/client/node';

const url = process.argv[2] ?? 'mqtt://127.0.0.1:1884';
const instance = randomUUID();

await using client = await connect(url, {
  clientId: `backend/${instance}`,
  credentials: { username: 'backend', password: process.env.PASSWORD },
});
const fridges = new Requester(client, {
  responseTopic: `tenants/+/backend/response/${instance}`,
});

await using service = await respond(
  client,
  'tenants/+/people/+/defrost',
  async request => {
    // The broker has put the tenant into the topic, so no page can forge it.
    const [, tenant] = request.topic.split('/');
    const fridge = request.text();
    if (!/^[\w-]{1,64}$/.test(fridge)) throw new ResponseError('that is no name of a fridge');
    const answer = await fridges
      .request(`tenants/${tenant}/fridges/${fridge}/command`, 'defrost')
      .catch(error => {
        console.error(`${fridge} of ${tenant}: ${error.message}`);
        throw new ResponseError(`${fridge} does not answer`);
      });
    return answer.text();
  },
  { share: 'backends', concurrency: 1000, responsePrefix: 'tenants/+/people/+/response/' },
);
console.log('the backend is ready');
await service.closed;
