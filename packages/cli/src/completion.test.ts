import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ctlCommand } from './commands/ctl.ts';
import { passwdCommand } from './commands/passwd.ts';
import { setupCommand } from './commands/setup.ts';
import { completions } from './completion.ts';

test('completes actions, options, choices and files', () => {
  const cases = [
    [ctlCommand, 'end', ['end', 'end-offline']],
    [ctlCommand, 'unretain a/# --d', ['--dry-run']],
    [ctlCommand, 'clients --token-file ', [':files']],
    [ctlCommand, 'clients --search ', []],
    [setupCommand, '--plain --reach l', ['local', 'lan']],
    [passwdCommand, '-c us', [':files']],
    [passwdCommand, '-c users a', []],
  ] as const;
  for (const [command, line, expected] of cases)
    assert.deepEqual(completions(command().parser, line.split(' ')), expected, line);
});
