/**
 * The shell examples of the manual run as printed, and print what their page shows. An example that
 * cannot run here says why in its test's name, and the real parser checks its `godwit` commands.
 */
import { equal, ok, rejects } from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { basename, join } from 'node:path';
import { suite, test } from 'node:test';
import { checkArguments } from 'godwit';
import {
  godwitCallsOf,
  type ShellExample,
  shellExamplesOf,
} from '../../tools/docs/shell-examples.ts';
import { readTree } from '../../tools/tidy/tree.ts';
import { EmptyMachine } from '../support/empty-machine.ts';
import { isInstalled, skipWhereMissing } from '../support/installed.ts';
import { ManualReader } from '../support/manual-reader.ts';

const tree = readTree(join(import.meta.dirname, '../..'));
const pages = [...tree]
  .filter(([path]) => /^(README|docs\/.*|packages\/[^/]+\/README)\.md$/.test(path))
  .map(([path, text]) => ({ path, examples: shellExamplesOf(path, text) }))
  .filter(({ examples }) => examples.length > 0);

const skip = EmptyMachine.isPossible()
  ? skipWhereMissing(
      (!isInstalled('ip', '-V') && 'iproute2 is not installed') ||
        (!isInstalled('curl', '-V') && 'curl is not installed') ||
        (!isInstalled('which', 'mosquitto_sub') && 'mosquitto-clients is not installed'),
    )
  : 'needs Linux namespaces';

const runsHere = ({ runBy, notRun }: ShellExample): boolean => (runBy ?? notRun) === undefined;

/** Checks the syntax, the options of `godwit`, and the names of this project's files. */
async function check({ exchanges }: ShellExample): Promise<void> {
  const commands = exchanges.flatMap(exchange => exchange.commands);
  const script = commands.join('\n');
  equal(spawnSync('bash', ['-n'], { input: script, encoding: 'utf8' }).stderr, '');
  for (const args of commands.flatMap(godwitCallsOf)) {
    if (/^(--version|--help|help|version|completion)$/.test(args[0])) continue;
    equal(await checkArguments(args), 0, `the parser refuses: godwit ${args.join(' ')}`);
  }
  for (const [path] of script.matchAll(/(?<= )(distribution|examples)\/[\w./-]+/g)) {
    const exists = [...tree.keys()].some(known => `${known}/`.startsWith(`${path}/`));
    ok(exists, `${path} does not exist`);
  }
}

suite('shell examples', { concurrency: 2 }, () => {
  for (const { path, examples } of pages) {
    for (const example of examples.filter(one => !runsHere(one))) {
      const { place, runBy, notRun } = example;
      test(`${place} is ${runBy ? `run by ${runBy}` : `only checked: ${notRun}`}`, async () => {
        await check(example);
        const isRead = runBy === undefined || tree.get(runBy)?.includes(basename(path, '.md'));
        ok(isRead, `${runBy} does not read ${path}`);
      });
    }
    if (!examples.some(runsHere)) continue;
    test(`${path} runs`, async t => {
      for (const example of examples.filter(runsHere)) await check(example);
      if (skip) return t.skip(skip);
      await using reader = new ManualReader();
      for (const example of examples) {
        await reader.save(example);
        if (runsHere(example)) await t.test(example.place, () => reader.follow(example));
      }
    });
  }
});

const example = (code: string): ShellExample =>
  shellExamplesOf('x.md', `\`\`\`sh\n${code}\n\`\`\`\n`)[0];

test('an example fails if a command fails or prints something else', { skip }, async () => {
  await using reader = new ManualReader();
  await reader.follow(example('$ echo a\na'));
  await rejects(reader.follow(example('$ echo a\nb')), /The page shows/);
  await rejects(reader.follow(example('false | cat')), /ended with 1/);
});

test('an example fails for an unknown option or file', async () => {
  await rejects(check(example('docker exec a godwit ctl status --colour')), /the parser refuses/);
  await rejects(check(example('kubectl apply -f distribution/none.yaml')), /does not exist/);
});
