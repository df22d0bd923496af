/** A real InfluxDB 1 from Debian, with one user. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { debianFiles } from '../../../support/install.ts';
import {
  ServerProcess,
  scratchFolder,
  stablePort,
} from '../../../support/remotes/server-process.ts';
import { password } from '../../../support/remotes/test-remote.ts';

interface Answer {
  readonly results: {
    readonly error?: string;
    readonly series?: { readonly values: unknown[][] }[];
  }[];
}

export async function startInflux() {
  const program = join(debianFiles('influxdb'), 'usr/bin/influxd');
  const [cwd, port] = [scratchFolder(), await stablePort()];
  writeFileSync(
    join(cwd, 'influxdb.conf'),
    `reporting-disabled = true
bind-address = "127.0.0.1:${await stablePort()}"
[meta]
dir = "meta"
[data]
dir = "data"
wal-dir = "wal"
[monitor]
store-enabled = false
[http]
bind-address = "127.0.0.1:${port}"
auth-enabled = true
`,
  );
  const url = `http://127.0.0.1:${port}`;
  /** Returns one line for each point, with "|" between its columns after `time`. */
  const sql = async (q: string): Promise<string[]> => {
    const body = new URLSearchParams({ q });
    const response = await fetch(`${url}/query?db=home&u=godwit&p=${password}`, {
      method: 'POST',
      body,
    });
    const { results } = (await response.json()) as Answer;
    for (const { error } of results) assert.equal(error, undefined);
    return results.flatMap(({ series = [] }) =>
      series.flatMap(({ values }) => values.map(row => row.slice(1).join('|'))),
    );
  };
  const addUser = () => sql(`create user godwit with password '${password}' with all privileges`);
  const server = await new ServerProcess([program, '-config', 'influxdb.conf'], addUser, {
    cwd,
  }).start();
  return { url, sql, close: () => server.kill() };
}
