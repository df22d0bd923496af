import assert from 'node:assert/strict';
import { test } from 'node:test';
import { historyFormats } from './history-formats.ts';

function line(format: string, payload: string): string {
  return historyFormats
    .get(format)!
    .line({ offset: 7, atMs: 0, topic: 't', payload, encoding: 'utf8' });
}

test('CSV keeps numbers, and guards whatever a spreadsheet would run', () => {
  const cells = {
    '-21.5': '-21.5',
    '1e-3': '1e-3',
    '{"a":-1,"b":"ü"}': '"{""a"":-1,""b"":""ü""}"',
    '=1+1': `"'=1+1"`,
    '\ufeff=1+1': `"'\ufeff=1+1"`,
    '-1+1': `"'-1+1"`,
    ' @SUM(A1)': `"' @SUM(A1)"`,
    '＝1': `"'＝1"`,
    '\tx': `"'\tx"`,
    'a;=1\n+2': `"a;'=1\n'+2"`,
  };
  for (const [payload, cell] of Object.entries(cells)) {
    assert.equal(line('csv', payload), `1970-01-01T00:00:00.000Z,7,"t",${cell},utf8\r\n`);
  }
});

test('text has one line for each message, and no control characters', () => {
  assert.equal(line('text', 'a\nb\x1b[2J'), '1970-01-01T00:00:00.000Z t a\\nb\\x1b[2J\n');
});
