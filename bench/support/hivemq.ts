/**
 * HiveMQ Community Edition from Maven Central. A JVM needs long to compile its code, so one process
 * is warmed up and serves all measurements. It is suspended in between. It runs tuned only: with
 * its defaults, the embedded edition did not start listening.
 */
import { dirname } from 'node:path';
import { freePort } from '@godwit/testkit/free-port';
import { mavenClassPath } from '../../test/support/install.ts';
import { type Broker, type RunningBroker, running, scratchFile } from './broker-process.ts';
import { load } from './measurement.ts';

const version = '2025.5';
const firstWarmUp = { warmUpSeconds: 19, seconds: 1 };

export function hivemq(): Broker {
  const jvm = ['-Xms2g', '-Xmx2g', '-XX:+UseParallelGC'];
  const xml = [
    '<mqtt><queued-messages><max-queue-size>100000</max-queue-size></queued-messages></mqtt>',
    '<persistence><mode>in-memory</mode></persistence>',
  ];
  let warm: Promise<RunningBroker> | undefined;
  return {
    name: 'hivemq',
    settings: [...jvm, ...xml],
    promise: 'not measured',
    version: () => `HiveMQ CE ${version}`,
    async start({ folder, under, transport = 'mqtt' } = {}) {
      if (folder !== undefined || under !== undefined || transport !== 'mqtt') {
        throw new Error('HiveMQ is set up for scenarios over plain TCP only');
      }
      warm ??= startWarm(jvm, xml);
      const { pid, port } = await warm;
      process.kill(pid, 'SIGCONT');
      return {
        pid,
        port,
        compileSeconds: 3,
        stop: async () => void process.kill(pid, 'SIGSTOP'),
      };
    },
  };
}

async function startWarm(jvm: readonly string[], xml: readonly string[]): Promise<RunningBroker> {
  const port = await freePort();
  const config = scratchFile('config.xml', [
    `<hivemq><listeners><tcp-listener><port>${port}</port>`,
    '<bind-address>127.0.0.1</bind-address></tcp-listener></listeners>',
    '<anonymous-usage-statistics><enabled>false</enabled></anonymous-usage-statistics>',
    ...xml,
    '</hivemq>',
  ]);
  const logging = scratchFile('logback.xml', [
    '<configuration><root level="OFF"/></configuration>',
  ]);
  const main = scratchFile('Main.java', [
    'class Main { public static void main(String[] args) throws Exception {',
    '  var home = java.nio.file.Path.of(args[0]);',
    '  com.hivemq.embedded.EmbeddedHiveMQ.builder().withConfigurationFolder(home)',
    '    .withDataFolder(home.resolve("data")).withExtensionsFolder(home.resolve("extensions"))',
    '    .withoutLoggingBootstrap().build().start().join();',
    '  Thread.currentThread().join();',
    '} }',
  ]);
  const home = dirname(config);
  const classPath = mavenClassPath(`com.hivemq:hivemq-community-edition-embedded:${version}`);
  const properties = [`-Dhivemq.home=${home}`, `-Dlogback.configurationFile=${logging}`];
  const broker = await running('java', [...jvm, ...properties, '-cp', classPath, main, home], port);
  await load(['pair', '-n', '50', '-w', '10', '-V', '311'], broker, firstWarmUp);
  return broker;
}
