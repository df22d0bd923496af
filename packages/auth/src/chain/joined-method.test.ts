import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import type { AuthMethod, AuthStep } from '@godwit/broker';
import { request } from '../testing/requests.ts';
import { joinedMethod } from './joined-method.ts';

/** A method that sends a challenge and accepts a client that says `word`. */
function methodOf(word: string, refusal: 0x87 | 0x88 = 0x87): AuthMethod {
  return {
    name: 'M',
    begin() {
      let isAsked = false;
      return {
        next(data): AuthStep {
          if (data === undefined) return { reasonCode: 0x18 };
          if (isAsked) return { reasonCode: 0, username: word };
          isAsked = data.toString() === word;
          return { reasonCode: isAsked ? 0x18 : refusal };
        },
      };
    },
  };
}

test('of several methods of one name, the one that knows the client goes on', async () => {
  const said = async (methods: readonly AuthMethod[], ...words: string[]): Promise<unknown[]> => {
    const exchange = joinedMethod(methods).begin({ ...request(), isReauthentication: false });
    const steps = [(await exchange.next(undefined)).reasonCode as number];
    for (const word of words) steps.push((await exchange.next(Buffer.from(word))).reasonCode);
    return steps;
  };
  const both = [methodOf('a'), methodOf('b')];
  deepEqual(await said(both, 'a', 'x'), [0x18, 0x18, 0]);
  deepEqual(await said(both, 'b', 'x'), [0x18, 0x18, 0]);
  deepEqual(await said(both, 'c'), [0x18, 0x87]);
  deepEqual(await said([methodOf('a'), methodOf('b', 0x88)], 'c'), [0x18, 0x88]);
});
