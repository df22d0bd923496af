import { equal, match } from 'node:assert/strict';
import { suite, test } from 'node:test';
import { decodeText, whyUnreadable } from './text-file.ts';

suite('text files', () => {
  const text = 'user Jörg\n# 5 €\n';
  const encodings: Record<string, Buffer> = {
    'UTF-8 with BOM': Buffer.from(`\uFEFF${text}`),
    'two joined files with BOM': Buffer.from('\uFEFFuser Jörg\n\uFEFF# 5 €\n'),
    'UTF-16 LE': Buffer.from(`\uFEFF${text}`, 'utf16le'),
    'UTF-16 BE': Buffer.from(`\uFEFF${text}`, 'utf16le').swap16(),
    'UTF-16 without BOM': Buffer.from(text, 'utf16le'),
    'Windows-1252': Buffer.from('user Jörg\n# 5 \x80\n', 'latin1'),
    'UTF-8 with a line of Windows-1252': Buffer.from('user J\xc3\xb6rg\n# 5 \x80\n', 'latin1'),
  };
  for (const [name, bytes] of Object.entries(encodings)) {
    test(`decodes ${name}`, () => equal(decodeText(bytes), text));
  }

  test('a denied read names the user', () => {
    match(whyUnreadable({ code: 'EACCES' }), /^cannot be read \(EACCES\) by user \S+/);
  });
});
