import { match } from 'node:assert/strict';
import { test } from 'node:test';
import { accessCommands } from './access-commands.ts';
import { clientCommands } from './client-commands.ts';
import { diagnosisCommands } from './diagnosis-commands.ts';
import { messageCommands } from './message-commands.ts';
import { reportCommands } from './reports/report-commands.ts';

test('each command that takes a client identifier or a cause can select a tenant', () => {
  const all = [accessCommands, clientCommands, diagnosisCommands, messageCommands, reportCommands];
  for (const { usage, options = [] } of all.flat()) {
    const text = usage + JSON.stringify(options);
    if (/clientId|<kind> <value>|--client-id|--cause-id|^problems/.test(text))
      match(text, /--mount-point/, usage);
  }
});
