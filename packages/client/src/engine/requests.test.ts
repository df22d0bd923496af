/** A request for which the server keeps closing the connection fails alone. */
import { deepEqual, match } from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import { ScriptedNetwork } from '../testing/scripted-network.ts';

for (const [call, error] of [
  ['subscribe', /^SubscribeError.*closed the connection \d+ times/],
  ['unsubscribe', /^MqttError/],
] as const) {
  test(`a call of ${call} that closes each connection is given up, and the other calls succeed`, async t => {
    const network = new ScriptedNetwork();
    network.script = packet => {
      if (packet.type !== PacketType[call] || !JSON.stringify(packet).includes('forbidden'))
        return undefined;
      network.last.destroy();
      return [];
    };
    const client = network.client(t);
    const calls: PromiseLike<unknown>[] = ['a', 'forbidden', 'b'].map(filter =>
      client[call](filter),
    );
    calls.push(client.publish('c', '', { qos: 1 }));
    const results: string[] = [];
    for (const [at, one] of calls.entries())
      void one
        .then(() => 'done', String)
        .then(text => {
          results[at] = text;
        });
    await network.clock.advance(300_000);
    match(results[1], error);
    deepEqual(results.toSpliced(1, 1), ['done', 'done', 'done']);
  });
}
