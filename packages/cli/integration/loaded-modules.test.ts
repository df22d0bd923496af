/** A broker loads the large libraries only when its configuration needs them. */
import { deepEqual, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { sourceLauncher } from '@godwit/testkit/internal';
import { Program } from '@godwit/testkit/program';

const printModules = `data:text/javascript,import { registerHooks } from 'node:module';
  registerHooks({ load: (url, context, next) => (console.error(url), next(url, context)) })`;

test('a broker with its defaults loads no schema, admin port, flows or cluster', async () => {
  const args = ['--import', printModules, sourceLauncher, 'serve', '--port', '0'];
  const serving = new Program(process.execPath, args);
  await serving.line(/listening on/);
  serving.kill('SIGTERM');
  const loaded = (await serving.outcome).stderr.split('\n');
  ok(loaded.some(url => url.includes('/packages/broker/')));
  const unneeded =
    /\/(node_modules\/(zod|hono|ajv|re2js|protobufjs)|packages\/(admin|flows|cluster-nats|protocol\/src\/sparkplug))\//;
  deepEqual(loaded.filter(url => unneeded.test(url)).slice(0, 3), []);
});
