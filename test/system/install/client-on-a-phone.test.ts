/** The packed client in an app: bundled by Metro with React Native's own code, and run on Hermes. */
import { deepEqual } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Broker } from '@godwit/broker';
import { Fixture } from '@godwit/testkit/fixture';
import { listenWebSocket } from '@godwit/transport/node';
import { version } from '../../../tools/distribution/workspace.ts';
import { packArchives } from '../../support/archives.ts';
import { npmPackages } from './npm-packages.ts';
import { runOnHermes } from './phone/hermes.ts';
import { root, Shell } from './shell.ts';

const skip =
  `${process.platform} ${process.arch}` !== 'linux x64' && 'Hermes is run only on Linux x64';

const metroConfig = (tools: string): string => `
  const config = require('@react-native/metro-config').getDefaultConfig(__dirname);
  module.exports = { ...config, watchFolders: [${JSON.stringify(tools)}], maxWorkers: 1, cacheStores: [],
    resolver: { ...config.resolver, useWatchman: false } };`;

test('both clients work in React Native without added globals', {
  skip,
  timeout: 900_000,
}, async t => {
  // Version 0.86 has no TextDecoder, no toSorted, and abort signals without a reason.
  const tools = npmPackages(
    'react-native@0.86.3',
    '@react-native/metro-config@0.86.3',
    'hermes-engine-cli@0.12.0',
  );
  const fixture = new Fixture(t, tools);
  const logins: string[] = [];
  const authenticate = ({ username }: { username?: string }): true => {
    if (username) logins.push(username);
    return true;
  };
  const broker = fixture.own(new Broker({ hooks: { authenticate } }));
  const listener = await listenWebSocket({ host: '127.0.0.1', port: 0 }, stream =>
    broker.accept(stream),
  );
  const url = `ws://${fixture.own(listener).address}/mqtt`;
  packArchives(fixture.folder, ['@godwit/client']);
  const shell = new Shell(fixture.folder);
  shell.write('package.json', {});
  await shell.run('npm', 'install', '--offline', `./godwit-client-${version}.tgz`);
  const guide = readFileSync(join(root, 'docs/guides/client-platforms.md'), 'utf8');
  shell.write('store.js', /\/\/ key-value-store\.js\n(.*?)```/s.exec(guide)![1]);
  shell.write('app.js', readFileSync(join(import.meta.dirname, 'phone/app.js'), 'utf8'));
  shell.write(
    'main.js',
    `import 'react-native/Libraries/Core/InitializeCore';
    import { run } from './app.js';
    import { keyValueStore } from './store.js';
    run('${url}', keyValueStore).catch(error => console.log(error.stack)).then(() => console.log('end'));`,
  );
  shell.write('metro.config.js', metroConfig(tools));
  const metro = join(tools, 'node_modules/.bin/metro');
  await shell.run(metro, 'build', 'main.js', '-p', 'android', '-O', 'bundle.js');
  const hermes = join(tools, 'node_modules/hermes-engine-cli/linux64-bin/hermes');
  deepEqual(await runOnHermes(hermes, readFileSync(fixture.path('bundle.js'), 'utf8')), [
    ...['gate/tür: geöffnet 🚪', 'geöffnet 🚪', 'on'],
    ...['open', 'the requester was closed'],
    ...['offline', 'foreground', 'kept'],
    'SCRAM needs Web Crypto, which this platform lacks; add a polyfill for the global crypto',
  ]);
  deepEqual(logins, ['ada']);
});
