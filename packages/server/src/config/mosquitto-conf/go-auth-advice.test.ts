import { doesNotMatch, match } from 'node:assert/strict';
import { test } from 'node:test';
import { mapMosquittoConf } from './mosquitto-conf.ts';

test('a listener with mosquitto-go-auth stays closed, and the note names the authenticators', async () => {
  const lines = [
    'listener 1883',
    'auth_plugin /mosquitto/go-auth.so',
    'auth_opt_backends files, Postgres,redis',
    'auth_opt_pg_password hunter2',
  ];
  const conf = lines.map((text, at) => ({ file: 'mosquitto.conf', line: at + 1, text }));
  const { closed, toml } = await mapMosquittoConf(conf, '/data', {});
  match(closed![0], /files, type = "password".*postgres, type = "sql".*redis, type = "http"/);
  doesNotMatch(toml, /hunter2|port = 1883/);
});
