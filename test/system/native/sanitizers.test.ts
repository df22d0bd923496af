/** Runs the tests of the compiled sockets and TLS under AddressSanitizer and UBSan. */
import { equal, match } from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Fixture } from '@godwit/testkit/fixture';

const root = join(import.meta.dirname, '../../..');
const skip = process.platform !== 'linux' && 'the add-ons are for Linux';

test('the C code passes its tests under the sanitizers', { skip }, t => {
  // The tests import their own package by name, which Node resolves to this copy.
  const fixture = new Fixture(t);
  const copy = fixture.folder;
  const filter = (path: string): boolean => !/\.node$|node_modules$/.test(path);
  cpSync(join(root, 'packages/transport-linux'), copy, { recursive: true, filter });
  symlinkSync(join(root, 'node_modules'), join(copy, 'node_modules'));
  const options = ['-g', '-fsanitize=address,undefined', '-fno-sanitize-recover=all'];
  execFileSync(process.execPath, [
    join(root, 'tools/build-native.mjs'),
    join(copy, 'native'),
    ...options,
  ]);
  const { status, stdout, stderr } = spawnSync(
    process.execPath,
    [
      ...['--conditions=godwit-source', '--test', '--test-reporter=tap', '--test-concurrency=2'],
      ...[
        'integration/{child-process,dedicated-thread,move-socket,native-listener}.test.ts',
        'integration/fuzz.test.ts',
        'integration/{tls,web-socket}-*.test.ts',
      ],
    ],
    {
      cwd: copy,
      encoding: 'utf8',
      timeout: 600_000,
      env: {
        PATH: process.env.PATH,
        CI: 'true',
        LD_PRELOAD: execFileSync('gcc', ['-print-file-name=libasan.so']).toString().trim(),
        // Node does not free its own memory at exit.
        ASAN_OPTIONS: 'detect_leaks=0',
      },
    },
  );
  equal(status, 0, stdout + stderr);
  match(stdout, /^# pass \d{3}$/m);
  match(stdout, /^# skipped 0$/m);
});
