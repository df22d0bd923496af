/** Every TypeScript example of the documentation has the right types, runs, and prints what it says. */
import { deepEqual, equal } from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, suite, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { Fixture } from '@godwit/testkit/fixture';
import { freePort } from '@godwit/testkit/free-port';
import { examplesOf } from '../../tools/docs/examples.ts';
import { readTree } from '../../tools/tidy/tree.ts';
import { socketBroker } from '../support/server.ts';

const run = promisify(execFile);
const root = fileURLToPath(new URL('../..', import.meta.url));

const examples = [...readTree(root)]
  .filter(([path]) => path.endsWith('.md'))
  .flatMap(([path, text]) => examplesOf(path, text));

const TSCONFIG = {
  extends: '../../tsconfig.base.json',
  compilerOptions: { noEmit: true, composite: false, isolatedDeclarations: false },
  include: ['*.ts'],
};

suite('examples of the documentation', () => {
  const fixture = new Fixture({ after }, join(root, '.cache'));
  let folder = '';
  const ports: number[] = [];
  /** A second port, for examples with an HTTP server. */
  let httpPort = 0;
  const onFreePorts = (text: string, index: number): string =>
    text.replaceAll('1883', String(ports[index])).replaceAll('8080', String(httpPort));

  before(async () => {
    mkdirSync(join(root, '.cache'), { recursive: true });
    folder = fixture.folder;
    writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify(TSCONFIG));
    httpPort = await freePort();
    for (const [index, { code }] of examples.entries()) {
      ports.push(await freePort());
      writeFileSync(join(folder, `example-${index}.ts`), onFreePorts(code, index));
    }
  });

  test('have the right types', { skip: examples.length === 0 }, async () => {
    const tsc = join(root, 'node_modules', '.bin', 'tsc');
    const { stdout } = await run(tsc, ['-p', folder]).catch(error => error);
    equal(stdout, '');
  });

  for (const [index, { place, code, output, isRunElsewhere }] of examples.entries()) {
    if (isRunElsewhere) continue;
    test(place, async t => {
      if (code.includes('1883') && !/\blisten\w*\(/.test(code))
        new Fixture(t).own(await socketBroker({}, ports[index]));
      const program = join(folder, `example-${index}.ts`);
      const { stdout } = await run(process.execPath, ['--conditions=godwit-source', program], {
        cwd: root,
        timeout: 300_000,
      });
      if (output !== undefined) equal(stdout, onFreePorts(output, index));
    });
  }
});

test('examplesOf finds a block with its line and the output that follows it', () => {
  const page =
    'A\n\n```ts\nf();\n```\n\n```text\n1\n```\n\n```ts\ng();\n```\n\nno\n\n```text\n2\n```\n';
  deepEqual(examplesOf('x.md', page), [
    { place: 'x.md:3', code: 'f();\n', output: '1\n' },
    { place: 'x.md:11', code: 'g();\n', output: undefined },
  ]);
});
