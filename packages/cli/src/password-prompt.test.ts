import { equal, rejects } from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { promptedRecoveryKey } from './password-prompt.ts';

test('a piped recovery key may follow comments, and must not be empty', async t => {
  const input = Readable.from([Buffer.from('# created\n# public key\nAGE-SECRET-KEY-1\n \n')]);
  t.mock.getter(process, 'stdin', () => input);
  equal(await promptedRecoveryKey(), 'AGE-SECRET-KEY-1');
  await rejects(promptedRecoveryKey(), /no recovery key/);
});
