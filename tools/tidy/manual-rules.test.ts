/** Each rule of the manual finds its fault, and accepts the right form. */
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import {
  citedFigures,
  labelledFigures,
  namedReasonCodes,
  oneAdminPort,
  shortFirstPages,
} from './manual-rules.ts';

const treeOf = (files: Record<string, string>): Map<string, string> =>
  new Map(Object.entries(files));

test('a reason code in prose needs its name; code and the reference may have numbers', () => {
  const tree = treeOf({
    'docs/a.md': 'It gets 0x97, or `0x87`, and never expires with 0xFFFFFFFF.',
    'docs/reference/b.md': '0x97',
  });
  deepEqual(namedReasonCodes(tree), ['docs/a.md: give the name of the reason code 0x97']);
});

test('examples use one admin port', () => {
  const tree = treeOf({ 'docs/a.md': '[admin]\nport = 9883\n--admin 9090 http://h:81/api/v1/me' });
  deepEqual(oneAdminPort(tree), [
    'docs/a.md: uses the admin port 9883; examples use 9090',
    'docs/a.md: uses the admin port 81; examples use 9090',
  ]);
});

test('the times in the README are those of the performance page', () => {
  const tree = treeOf({
    'README.md': '| pairs | 1.5 µs | 22.8 µs | 2.8 µs |',
    'docs/internals/performance.md': '| pairs | 1.5 | 22.8 (t) |',
  });
  deepEqual(citedFigures(tree), [
    'README.md: 2.8 µs is not in a table of docs/internals/performance.md',
  ]);
});

test('a table of figures names its commit and machine; other tables need not', () => {
  const table = '| | Time |\n|---|--:|\n| Start | 4.0 s |\n';
  const label = '\n*Measured at commit 7266330e on 2 cores.*\n';
  const tree = treeOf({
    'bench/a.md': `${table}${label}\n${table}${label.replace('Measured', 'Recorded')}`,
    'bench/b.md': '| Peer | Tuning |\n|---|---|\n| HiveMQ 2025.5 | queues of 100,000 |\n',
    'bench/c.md': `${table}\n${table}${label}`,
    'bench/d.md': `# Starts\n\n${table}\n*Measured at commit 7266330e.*\n`,
    'docs/e.md': table,
  });
  deepEqual(labelledFigures(tree), [
    'bench/c.md:1: add "*Measured at commit … on ….*" below this table',
    'bench/d.md:3: add "*Measured at commit … on ….*" below this table',
  ]);
});

test('only the first pages have a limit on their words', () => {
  const long = 'a b\n'.repeat(450);
  deepEqual(shortFirstPages(treeOf({ 'README.md': long, 'docs/a.md': long.repeat(9) })), []);
  const example = '<!-- given: a\nb -->\n```sh\nc\n```\n';
  deepEqual(shortFirstPages(treeOf({ 'README.md': example + long + example })), []);
  deepEqual(shortFirstPages(treeOf({ 'README.md': `${long}c` })), [
    'README.md: 901 words, at most 900; move a rare case to the reference',
  ]);
});
