/** `godwit serve` signs in to a real Kafka with tokens of a real issuer, and with AWS's stand-ins. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { promisify } from 'node:util';
import { eventually } from '@godwit/testkit';
import { Fixture } from '@godwit/testkit/fixture';
import { startAws } from '../../support/remotes/aws.ts';
import { startIssuer } from '../../support/remotes/issuer.ts';
import { keyCount, password, payloadOf } from '../../support/remotes/test-remote.ts';
import { startFlowBroker } from './support/flow-broker.ts';
import { type Kafka, kafkaJars, startKafka } from './support/kafka.ts';
import { Load } from './support/kills.ts';

type FlowBroker = Awaited<ReturnType<typeof startFlowBroker>>;

const lifetimeSeconds = 6;
const burstPauseMs = 200;
const fixture = new Fixture({ after });
const issuer = fixture.own(await startIssuer(lifetimeSeconds));
const aws = fixture.own(await startAws('web identity', lifetimeSeconds * 1000));
let kafka: Kafka;

before(async () => {
  const source = readFileSync(new URL('support/msk-stand-in.java', import.meta.url), 'utf8');
  await promisify(execFile)('javac', [
    '-proc:none',
    '-cp',
    kafkaJars(),
    fixture.write('MskStandIn.java', source),
  ]);
  const bearer = 'org.apache.kafka.common.security.oauthbearer.OAuthBearer';
  const listener = (name: string, handler: string): string => `
listener.name.${name}.oauthbearer.sasl.jaas.config=${bearer}LoginModule required;
listener.name.${name}.oauthbearer.sasl.server.callback.handler.class=${handler}`;
  const properties = `
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL:SASL_PLAINTEXT,SSL:SASL_SSL,CONTROLLER:PLAINTEXT
sasl.enabled.mechanisms=OAUTHBEARER
connections.max.reauth.ms=3600000
sasl.oauthbearer.jwks.endpoint.url=${issuer.jwksUrl}
# The default validator of Kafka 4.1.0 accepts a token for any audience.
sasl.oauthbearer.jwt.validator.class=org.apache.kafka.common.security.oauthbearer.BrokerJwtValidator
sasl.oauthbearer.expected.issuer=${issuer.url}
sasl.oauthbearer.expected.audience=urn:plant
${listener('sasl', `${bearer}ValidatorCallbackHandler`)}
${listener('ssl', 'MskStandIn')}`;
  const allowed = `-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=${issuer.jwksUrl}`;
  kafka = fixture.own(
    await startKafka(properties, [allowed, '-cp', `${kafkaJars()}:${fixture.folder}`]),
  );
});

function remotes(resource: string, region: string): string {
  return `
[remotes.oidc]
url = "${kafka.url}"
[remotes.oidc.oauth]
tokenUrl = "${issuer.oauth.tokenUrl}"
ca = "${issuer.oauth.ca}"
clientId = "godwit"
clientSecret = "${password}"
parameters = { resource = "${resource}" }
extensions = { logicalCluster = "lkc-1" }
[remotes.msk]
url = "${kafka.tlsUrl}?region=${region}"
ca = "${kafka.certificate.certFile}"
identity = "aws"
[remotes.lake]
url = "${aws.url}"
identity = "aws"
${flow('oidc', 'site/#', 'oidc:oidc')}
${flow('msk', 'site/#', 'msk:msk')}
${flow('back', 'oidc:commands', 'back')}`;
}

function flow(name: string, from: string, to: string): string {
  return `[[flows]]\nname = "${name}"\nfrom = "${from}"\nto = "${to}"\n`;
}

async function api({ adminPort }: FlowBroker, path: string, put?: object): Promise<string> {
  const headers = { 'Content-Type': 'application/json' };
  const init = put && { method: 'PUT', headers, body: JSON.stringify(put) };
  const response = await fetch(`http://127.0.0.1:${adminPort}/api/v1/${path}`, init);
  return `${response.status} ${await response.text()}`;
}

async function assertNoSecrets(broker: FlowBroker): Promise<void> {
  const paths = ['flows', 'alarms', 'remotes', 'config', 'config/values'];
  const answers = await Promise.all(paths.map(path => api(broker, path)));
  for (const answer of answers) assert.match(answer, /^200/);
  // The starts of a JWT, of a session token and of MSK's token.
  for (const secret of ['eyJhbG', 'IQoJ', 'aHR0cHM6', aws.podToken, password])
    assert(!(answers.join() + broker.server.output).includes(secret), secret);
}

test('no message is lost through renewals, an outage of the issuers and a kill', async t => {
  const targets = [await kafka.target('oidc'), await kafka.target('msk')];
  const source = await kafka.source('commands');
  await using broker = await startFlowBroker(
    remotes('urn:plant', 'eu-west-1') + flow('lake', 'site/#', 'lake:a'),
  );
  const received = await broker.subscribe('back');
  await using load = new Load(
    numbers => Promise.all(numbers.map(n => broker.publish(`site/${n % keyCount}`, payloadOf(n)))),
    burstPauseMs,
  );
  await using inbound = new Load(numbers => source.send(numbers.map(payloadOf)), burstPauseMs);
  load.burstsLeft = inbound.burstsLeft = Infinity;
  await broker.until(one => one.counts.done > 0);
  const [logLength, tokenCount] = [broker.server.output.length, issuer.tokenCount];
  await eventually(() => assert(issuer.tokenCount >= tokenCount + 6));
  assert.doesNotMatch(broker.server.output.slice(logLength), /remote is down|principals/);
  await broker.server.kill();
  await broker.server.start();
  await broker.until(one => one.counts.done > 0 && one.state === 'flowing');

  issuer.fault = aws.fault = request => request.socket.destroy();
  await broker.until(
    one => one.state === 'waiting' && /no (token from|AWS cred)/.test(`${one.error}`),
  );
  await eventually(async () =>
    assert.match(await api(broker, 'alarms'), /flow \\"oidc\\" is waiting: oidc: no token from/),
  );
  assert.match(broker.server.output, /remote is down/);
  await assertNoSecrets(broker);
  for (const one of [load, inbound]) await one[Symbol.asyncDispose]();
  issuer.fault = aws.fault = null;

  await broker.until(one => one.state === 'flowing' && one.waitingMessages + one.deadLetters === 0);
  const inLake = async () => [...aws.files.values()].join().match(/\{"n":\d+\}/g) ?? [];
  await load.verify(inLake);
  for (const { stored } of targets) await load.verify(stored);
  await inbound.verify(async () => received.map(line => line.split(' ')[1]));
  t.diagnostic(
    `${load.acknowledged.length} messages, ${issuer.tokenCount} tokens, ${aws.sessions.length} AWS sessions`,
  );
});

test('a refused token is named, and the API cannot lead an identity elsewhere', async () => {
  await using broker = await startFlowBroker(remotes('urn:other', 'us-east-1'));
  await broker.until(one => one.state === 'failed');
  assert.deepEqual(
    (await broker.flows()).map(({ error }) => error?.split('Kafka refuses the token: ')[1]).sort(),
    ['Access denied for (hidden)', 'invalid_token', 'invalid_token'],
  );
  await assertNoSecrets(broker);
  assert.match(await api(broker, 'remotes/own', { url: aws.url, identity: 'aws' }), /^404/);
  const stored = { from: 'site/#', to: 'lake:b' };
  for (const more of [
    { identity: 'aws' },
    { oauth: issuer.oauth },
    { url: aws.url },
    { to: aws.url },
    { to: 'lake:../other' },
    { headers: { Host: '127.0.0.1' } },
  ])
    assert.match(await api(broker, 'flows/own', { ...stored, ...more }), /^4(00|22)/);
  assert.match(await api(broker, 'flows/own', stored), /^20/);
});
