/** A client that authenticates again keeps only the rights that it has now. */
import { test } from 'node:test';
import { PacketType, ReasonCode } from '@godwit/protocol';
import { ScriptedMethod, success } from '../testing/scripted-method.ts';
import { publishOf, subscribe, testBroker } from '../testing/test-broker.ts';

const { notAuthorized: reasonCode } = ReasonCode;

for (const right of ['subscribe', 'receive', 'publish']) {
  test(`new credentials without the right to ${right} take effect at once`, async () => {
    let lost = '';
    const { connected } = testBroker({
      hooks: {
        authMethods: [new ScriptedMethod(success('first'), success('second'))],
        authorizeSubscribe: () => lost !== 'subscribe',
        authorizePublish: () => lost !== 'publish',
        authorizeReceive: () => (lost === 'receive' ? () => false : () => true),
      },
    });
    const properties = { authenticationMethod: 'scripted' };
    const client = await connected({ properties });
    await subscribe(client, 'a');
    client.send(publishOf('a', 'before'));
    await client.expect(PacketType.publish);
    lost = right;
    client.send({ type: PacketType.auth, reasonCode: ReasonCode.reAuthenticate, properties });
    if (right === 'subscribe') {
      await client.expect({ type: PacketType.disconnect, reasonCode });
      return;
    }
    await client.expect({ type: PacketType.auth, reasonCode: 0 });
    client.send(publishOf('a', 'after'));
    await client.expectNothing();
  });
}
