import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { Fixture } from '@godwit/testkit/fixture';
import type { ConfigError } from './config-error.ts';
import { loadConfig } from './load-config.ts';

test("the issue for a missing file has the system's code, whichever key names the file", async t => {
  const lines = [
    'listeners = [{ type = "mqtts", cert = "@/none", key = "@/none" }]',
    'authenticators = [{ type = "password", file = "@/none" }]',
    'acl.file = "@/none"',
    'admin.tokens = [{ name = "a", scopes = ["read"], file = "@/none" }]',
    'admin.users = [{ name = "a", scopes = ["read"], file = "@/none" }]',
    'schemas = [{ name = "a", filter = "a", file = "@/none" }]',
    'flows = [{ name = "a", from = "a", to = "b", decode = "protobuf", proto = "@/none", type = "A" }]',
  ];
  const file = new Fixture(t).write(
    'godwit.toml',
    `storage.dataDir = "@/data"\n${lines.join('\n')}`,
  );
  const { issues }: ConfigError = await loadConfig({ file }).catch(error => error);
  deepEqual(
    issues.map(({ systemCode, message }) => systemCode ?? message),
    lines.map(() => 'ENOENT'),
  );
});
