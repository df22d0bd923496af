import { deepEqual, equal, match, notEqual, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { parseMosquittoAcl } from './acl/mosquitto-acl.ts';
import { saltedHash } from './password/mosquitto-hash.ts';
import { parseUsers } from './password/user-file.ts';

const user = `ada:${saltedHash('secret', Buffer.from('salt'))}\n`;

for (const [kind, parse, text, more] of [
  ['users', parseUsers, `${user}broken\n`, user.replace('ada', 'bob')],
  ['rules', parseMosquittoAcl, 'user ada\ntopic a/%u\n', 'topic b\n'],
] as const) {
  test(`a file of ${kind} is parsed again only if its name or text differs`, () => {
    const lines: number[] = [];
    const read = (file: string, from: string) => parse(file, from, ({ line }) => lines.push(line));
    const first = read('a', text);
    equal(read('a', text), first);
    const longer = read('a', text + more);
    notEqual(longer, first);
    notEqual(read('b', text + more), longer);
    deepEqual(lines, [2, 2, 2, 2]);
  });
}

test('a line that one reader skips still fails for a strict one', () => {
  equal(parseUsers('a', `${user}broken\n`, () => {}).size, 1);
  throws(() => parseUsers('a', `${user}broken\n`), /a:2/);
});

test('a broken file is parsed once too', () => {
  const errors = [1, 2].map(() => {
    try {
      return parseMosquittoAcl('a', 'broken\n');
    } catch (error) {
      return error;
    }
  });
  match(`${errors[0]}`, /a:1/);
  equal(errors[1], errors[0]);
});
