/** A few thousand inputs; the integration tests have many more. */
import { suite, test } from 'node:test';
import { decodeMutants } from './testing/mutated-packets.ts';

suite('mutated packets', () => {
  for (const version of [3, 4, 5] as const) {
    test(`version ${version}: a packet or a ProtocolError, and PublishView agrees`, () => {
      decodeMutants(version, 5_000);
    });
  }
});
