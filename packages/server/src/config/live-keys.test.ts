import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { type Config, defaultConfig } from './config.ts';
import { configDiff } from './config-diff.ts';
import { isFixedAtDoor, isLiveKey, withLiveKeys } from './live-keys.ts';

const { log, limits, storage, admin, features } = defaultConfig;
const wanted: Config = {
  ...defaultConfig,
  log: { level: 'error', format: log.format === 'json' ? 'pretty' : 'json' },
  limits: { ...limits, inflightMax: 3, routeCacheEntries: 5 },
  storage: { ...storage, dataDir: 'elsewhere', ack: 'memory' },
  admin: { ...admin, port: 1 },
  features: { ...features, sharedSubscriptions: false },
  acl: { file: 'rules.toml' },
};
const changed = (to: Config): string[] => configDiff(defaultConfig, to).map(({ path }) => path);

test('a reload changes exactly the live keys', () => {
  const live = ['acl.file', 'limits.inflightMax', 'log.level'];
  deepEqual(changed(withLiveKeys(defaultConfig, wanted)).sort(), live);
  deepEqual(
    changed(wanted)
      .filter(path => isLiveKey(path))
      .sort(),
    live,
  );
});

test('a node without a home needs a restart only for the keys that it reads itself', () => {
  deepEqual(changed(wanted).filter(isFixedAtDoor).sort(), [
    'admin.port',
    'log.format',
    'storage.dataDir',
  ]);
});
