import { equal, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { readSources } from '../read-sources.ts';

const good = `[storage]
dataDir = "data"
ack = "quorum"
[cluster]
name = "plant"
node = "localhost"
servers = ["nats://127.0.0.1:1", "nats://localhost:2", "nats://[::1]:3"]
link = "127.0.0.1:1884"
`;

function read(text: string) {
  return readSources(
    { file: 'a.toml', environment: {}, set: [], firstListener: {}, storage: {} },
    text,
  );
}

test('a bad [cluster] is refused with its line and the cause', async () => {
  equal((await read(good)).config.cluster?.takeoverSeconds, 5);
  const cases: readonly [string | RegExp, string, RegExp][] = [
    [/\[cluster.*/s, '', /a.toml:3: storage.ack is "quorum", which needs \[cluster]/],
    ['dataDir = "data"', '', /needs storage.dataDir/],
    ['"plant"', '"my.plant"', /a.toml:5: .*expected lower-case letters/],
    ['127.0.0.1:1884', '10.0.0.1:1884', /ca, cert and key, because 10.0.0.1 is not a loopback/],
    ['localhost:2', 'nats-b:2', /because nats-b is not a loopback/],
    ['127.0.0.1:1884', '0.0.0.0:1884', /a.toml:8: .*that other nodes can reach/],
    ['localhost:2', '127.0.0.1:1', /3 or 5 different servers/],
    [
      'localhost:2',
      'me:secret@localhost:2',
      /a.toml:7: cluster.servers.1 must be nats:..host:port$/,
    ],
    [/$/, 'ca = "ca.pem"', /ca, cert and key together/],
    [', "nats://[::1]:3"', '', /3 or 5 different servers/],
    [/servers.*/, 'ca = "ca.pem"', /a.toml:7: cluster.ca needs cluster.servers/],
    [/servers.*/s, 'link = "10.0.0.1:1880"', /ports 1880 to 1884, but a listener has 1883/],
    [/servers.*/s, 'link = "10.0.0.1:65533"', /at most 65531/],
  ];
  for (const [from, to, expected] of cases)
    await rejects(() => read(good.replace(from, to)), expected);
});
