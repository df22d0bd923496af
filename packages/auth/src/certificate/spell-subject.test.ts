import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { spellSubject } from './spell-subject.ts';

test('an unambiguous subject keeps its name from 0.1.0', () => {
  equal(spellSubject('CN=a\\+b,DC=example,DC=com', 'compatible'), 'CN=a\\+b,DC=com,DC=example');
  equal(spellSubject('CN=a\\,O\\=b,C=de,O=c', 'compatible'), 'CN=a\\,O\\=b,C=de,O=c');
});

test('no two subjects share a compatible name', () => {
  const parts = ['OU=a', 'OU=b', 'O=a', 'CN=\\\\'];
  const extended = (subject: string): string[] =>
    parts.flatMap(part => [`${subject},${part}`, `${subject}+${part}`]);
  const subjects = parts.flatMap(extended).flatMap(extended).flatMap(extended);
  equal(
    new Set(subjects.map(subject => spellSubject(subject, 'compatible'))).size,
    subjects.length,
  );
});
