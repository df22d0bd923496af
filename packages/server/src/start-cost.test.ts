import { deepEqual, ok } from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';

test("importing the server loads neither Node's HTTP nor its fetch, which take 16 MB", () => {
  const program = `import '${import.meta.resolve('./index.ts')}';
    console.log(process.moduleLoadList.join());`;
  const args = ['--conditions=godwit-source', '--input-type=module', '-e', program];
  const loaded = execFileSync(process.execPath, args, { encoding: 'utf8' }).trim().split(',');
  ok(loaded.includes('NativeModule net'));
  deepEqual(
    loaded.filter(name => /undici| http$/.test(name)),
    [],
  );
});
