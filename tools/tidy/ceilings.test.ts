/**
 * Keeps the product from growing unnoticed. A change that exceeds a ceiling removes something, or
 * raises the row and says why in its commit. Never meet a ceiling with denser code.
 */
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { commands } from 'godwit';
import { SourceFile } from './source-file.ts';
import { readTree } from './tree.ts';

/** For each package, the lines of its sources without tests, comments and blank lines. */
const linesMax: Readonly<Record<string, number>> = {
  admin: 15_600,
  auth: 5_150,
  broker: 42_100,
  cli: 12_150,
  client: 12_050,
  'cluster-nats': 1_350,
  conformance: 12_350,
  dashboard: 15_100,
  flows: 8_050,
  protocol: 4_050,
  remotes: 8_450,
  runtime: 1_450,
  server: 30_250,
  simulator: 8_200,
  storage: 900,
  'storage-local': 9_800,
  telemetry: 300,
  testkit: 1_400,
  transport: 4_450,
  'transport-linux': 1_800,
};

/** What a user has to learn. Each action of a command, such as `ctl kick`, counts as a command. */
const surfaceMax: Readonly<Record<string, number>> = { keys: 361, routes: 128, commands: 127 };

/** A ceiling follows its package down, so that removed code leaves no room for unnoticed growth. */
const spareLinesMax = 300;

const tree = readTree(fileURLToPath(new URL('../..', import.meta.url)));

function faults(
  counts: Record<string, number>,
  ceilings: typeof linesMax,
  spareMax: number,
): string[] {
  return Object.keys({ ...counts, ...ceilings }).flatMap(name => {
    const [count, max] = [counts[name] ?? 0, ceilings[name] ?? 0];
    if (count > max) return `${name} has ${count}, above its ceiling of ${max}`;
    return max - count > spareMax ? `${name} has only ${count}; lower its ceiling of ${max}` : [];
  });
}

test('no package has more lines than its ceiling', () => {
  const lines: Record<string, number> = {};
  for (const [path, text] of tree) {
    if (!/^packages\/[^/]+\/src\/.*\.tsx?$/.test(path)) continue;
    const { isTest, packageName, codeLines } = new SourceFile(path, text);
    if (!isTest) lines[packageName!] = (lines[packageName!] ?? 0) + codeLines;
  }
  deepEqual(faults(lines, linesMax, spareLinesMax), []);
});

test('there are no more keys, routes and commands than their ceilings', async () => {
  // Other tests prove that the two references are up to date.
  const keys = tree.get('docs/reference/configuration.md')!;
  const loaded = await Promise.all(Object.values(commands).map(({ load }) => load()));
  const counts = {
    keys: keys.match(/^\| `/gm)!.length,
    routes: tree.get('docs/reference/api.md')!.match(/^### [A-Z]+ \//gm)!.length,
    commands: loaded.reduce((sum, { parser }) => sum + Math.max(1, parser.commands.length), 0),
  };
  deepEqual(faults(counts, surfaceMax, 0), []);
});
