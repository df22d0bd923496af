/** A real InfluxDB 1 from Debian, with one user. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePort } from '@godwit/testkit/free-port';
import { debianFiles } from '../../../support/install.ts';
import { ServerProcess } from '../../../support/remotes/server-process.ts';
import { password } from '../../../support/remotes/test-remote.ts';
import { startOwned } from '../../../support/start-owned.ts';

interface Answer {
  readonly results: {
    readonly error?: string;
    readonly series?: { readonly values: unknown[][] }[];
  }[];
}

export function startInflux() {
  return startOwned(async fixture => {
    const program = join(debianFiles('influxdb'), 'usr/bin/influxd');
    const [cwd, port] = [fixture.folder, await freePort()];
    writeFileSync(
      join(cwd, 'influxdb.conf'),
      `reporting-disabled = true
bind-address = "127.0.0.1:${await freePort()}"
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
    const login = `db=home&u=godwit&p=${password}`;
    /** Returns one line for each point, with "|" between its columns after `time`. */
    const sql = async (q: string): Promise<string[]> => {
      const body = new URLSearchParams({ q });
      const response = await fetch(`${url}/query?${login}`, {
        method: 'POST',
        body,
      });
      const { results } = (await response.json()) as Answer;
      for (const { error } of results) assert.equal(error, undefined);
      return results.flatMap(({ series = [] }) =>
        series.flatMap(({ values }) => values.map(row => row.slice(1).join('|'))),
      );
    };
    /** Returns each point with its time in nanoseconds. Numbers keep all their digits, and null is empty. */
    const points = async (q: string): Promise<string[][]> => {
      const query = new URLSearchParams({ q, epoch: 'ns' });
      const text = await (await fetch(`${url}/query?${login}&${query}`)).text();
      const { results }: Answer = JSON.parse(text, (_, value, context?: { source: string }) =>
        typeof value === 'number' ? context!.source : (value ?? ''),
      );
      return (results[0].series?.[0].values ?? []) as string[][];
    };
    const write = async (body: string): Promise<void> =>
      assert.equal((await fetch(`${url}/write?${login}`, { method: 'POST', body })).status, 204);
    const addUser = () => sql(`create user godwit with password '${password}' with all privileges`);
    await new ServerProcess(fixture, [program, '-config', 'influxdb.conf'], addUser, {
      cwd,
    }).start();
    return { url, sql, points, write };
  });
}
