import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { type Config, defaultConfig } from '../config.ts';
import { configToml } from '../config-toml.ts';
import { configValues, shownChanges } from '../config-values.ts';
import { readSources } from '../read-sources.ts';

const sources = {
  file: 'g.toml',
  environment: {},
  set: [],
  firstListener: {},
  storage: { dataDir: 'd' },
};

async function faultsOf(text: string, more: object = {}): Promise<string> {
  return await readSources({ ...sources, ...more }, text).then(
    () => '',
    error => error.message,
  );
}

function flow(name: string, from: string, to: string): string {
  return `[[flows]]\nname = "${name}"\nfrom = "${from}"\nto = '${to}'\n`;
}

describe('the configuration of flows', () => {
  it('names line and column of a fault in an expression, however it is quoted', async () => {
    for (const [text, place] of [
      ['when = "true && oops"', '5:17'],
      ['  when = "\\"a\\" == oops" # note', '5:20'],
      ["payload = '''\n{\n  \"a\": oops\n}'''", '7:8'],
      ["payload = '''\r\n{\r\n  \"a\": oops\r\n}'''", '7:8'],
    ]) {
      assert.match(
        await faultsOf(flow('f', 'a', 'b') + text),
        new RegExp(`^g.toml:${place}: .*oops$`),
      );
    }
    assert.match(await faultsOf(flow('f', 'a', 'b/{oops}')), /^g.toml:4:10: flows.0.to: /);
    const set = ['flows.0.when=1 == oops'];
    assert.match(await faultsOf(flow('f', 'a', 'b'), { set }), /oops, character 6: /);
  });

  it('says what is wrong', async () => {
    const cloud = '[remotes.cloud]\nurl = "mqtt://a.example,b.example:1884"\n';
    const web = '[remotes.web]\nurl = "https://a.example"\n';
    for (const [text, expected] of [
      [cloud + flow('f', 'a', 'clod:x'), /no \[remotes.clod\]; did you mean cloud\?/],
      [flow('f', 'constructor:x', 'b'), /as local:constructor:x/],
      [
        cloud + flow('f', 'a/#/b', 'cloud:x/#'),
        /from: expected a topic filter.*\n.*without wildcards/,
      ],
      [flow('f', 'a', 'b').repeat(2), /another flow named f/],
      [`${flow('f', 'a', 'b')}batch = "lines"`, /flows.0.batch: only a flow to an HTTP service/],
      [`${flow('f', 'a', 'b')}payload = "item"`, /flows.0.payload: item needs the key each/],
      [`${web}headers = { X-Key = "{password}" }`, /headers.X-Key: \{password\} needs password/],
      [`${web}${flow('f', 'a', 'web:/')}headers = { A = "b\\nc" }`, /expected one line of ASCII/],
      [`${web}${flow('f', 'a', 'web:/')}retain = true`, /only a flow to an MQTT topic/],
      [flow('a__b', 'a', 'b'), /flows.0.name: a name is/],
      ['[remotes.x]\nurl = "amqp://a.example"', /g.toml:2: .*one of the schemes .*mqtt/],
      [`${cloud}passwordFil = "x"`, /did you mean passwordFile/],
    ] as const) {
      assert.match(await faultsOf(text), expected);
    }
    assert.match(await faultsOf(flow('f', 'a', 'b'), { storage: {} }), /need storage.dataDir/);
  });

  it('allows "-" in names, for which a variable has "_"', async () => {
    const text = `[remotes.my-bus]\nurl = "kafka://a.example?group=a.b"\n${flow('my-flow', 'my-bus:a', 'b')}`;
    const environment = { GODWIT__REMOTES__MY_BUS__PASSWORD: 'p' };
    const { config } = await readSources({ ...sources, environment }, text);
    assert.deepEqual(config.remotes, {
      'my-bus': { url: 'kafka://a.example?group=a.b', password: 'p' },
    });
  });

  it('refuses a circle only where messages cannot be marked', async () => {
    const bridge = (url: string, up: string, down: string, back = '{topic}'): Promise<string> =>
      faultsOf(`[remotes.r]\nurl = "${url}"\n${flow('up', 'a/#', up)}${flow('down', down, back)}`);
    const old = 'mqtt://h.example?version=3.1.1';
    assert.match(await bridge(old, 'r:{topic}', 'r:+/b'), /through the flows up, down/);
    assert.match(
      await bridge('redis://h.example', 'r:channel/{topic}', 'r:channel/a/*'),
      /up, down/,
    );
    assert.equal(await bridge('mqtt://h.example', 'r:{topic}', 'r:#'), '');
    assert.equal(
      await bridge(old, 'r:s/{topic}', 'r:s/command/#', '{topic.replace("s/", "")}'),
      '',
    );
    assert.equal(await bridge(old, 'r:{topic}', 'r:a/#', 'back/{topic}'), '');
  });

  it('takes remotes from the environment and shows their secrets nowhere', async () => {
    const environment = {
      GODWIT__REMOTES__MY_DB__URL: 'postgres://me:s3cret@a.example,b.example/db',
      GODWIT__REMOTES__WEB__URL: 'https://a.example/?key=s3cret',
      GODWIT__REMOTES__WEB__PASSWORD: 's3cret',
      GODWIT__REMOTES__AWS__URL: 'wss://a.example/mqtt',
      GODWIT__REMOTES__CHAT__URL: 'https://a.example/services/T01/s3cretOfAChat',
      GODWIT__REMOTES__HUB__URL: 'https://s3cret@a.example/v1',
      GODWIT__REMOTES__HUB__HEADERS__KEY: 's3cret',
      GODWIT__FLOWS__0__NAME: 'f',
      GODWIT__FLOWS__0__FROM: 'a',
      GODWIT__FLOWS__0__TO: 'web:/bot12:s3cret/send/{topic}?chat={topic}&k=s3cret',
    };
    const set = ['remotes.r.url=redis://:s3cret@a.example'];
    const loaded = await readSources({ ...sources, environment, set });
    const config: Config = loaded.config;
    assert.equal(config.remotes?.my_db.url, environment.GODWIT__REMOTES__MY_DB__URL);
    assert.match(configToml(config), /me:\(hidden\)@a.example/);
    assert.match(
      configToml(config),
      /web:\/\(hidden\)\/send\/\{topic\}\?chat=\{topic\}&k=\(hidden\)/,
    );
    const shown = [
      configToml(config),
      configValues(loaded),
      shownChanges(defaultConfig, config),
      await faultsOf('', { set: ['remotes.r.url=redis://u:s3cret/#@a.example'] }),
      await faultsOf('', { set: ['remotes.r.url=postgres://a.example?password=s3cret'] }),
      await faultsOf(flow('f', 'a', 'unknown:/in?key=s3cret')),
      await faultsOf('[remotes]\nr = "redis://u:s3cret@a.example"'),
    ];
    assert.deepEqual(JSON.stringify(shown).match(/.{30}s3cret/g), null);
  });
});
