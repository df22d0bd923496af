/** Starts MQTT servers that others wrote, each on 127.0.0.1 with its default limits. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePort } from '@godwit/testkit/free-port';
import { startMosquitto } from '@godwit/testkit/mosquitto';
import { debianProgram, mavenClassPath } from '../../support/install.ts';
import { accepts, ServerProcess } from '../../support/remotes/server-process.ts';
import { type Server, startAedes } from '../../support/server.ts';
import { startOwned } from '../../support/start-owned.ts';

export interface OtherServer {
  readonly name: string;
  readonly versions: readonly (4 | 5)[];
  /** The highest QoS that it accepts in PUBLISH. Default: 2. */
  readonly qosMax?: 1;
  start(): Promise<Server>;
}

export const otherServers: readonly OtherServer[] = [
  { name: 'Aedes', versions: [4], start: startAedes },
  { name: 'Mosquitto', versions: [4, 5], start: () => startMosquitto() },
  { name: 'NATS', versions: [4], qosMax: 1, start: startNats },
  { name: 'Moquette', versions: [4], start: startMoquette },
  { name: 'HiveMQ CE', versions: [4, 5], start: startHiveMq },
  { name: 'RabbitMQ', versions: [4], start: startRabbitMq },
];

/** Runs `command` in a new folder that holds `files`, until `port` accepts connections. */
function serve(
  port: number,
  command: readonly string[],
  files: Readonly<Record<string, string>>,
  env?: NodeJS.ProcessEnv,
): Promise<Server> {
  return startOwned(async fixture => {
    const cwd = fixture.folder;
    for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text);
    const options = { cwd, env: { HOME: cwd, ...env }, isGroup: true };
    await new ServerProcess(fixture, command, () => accepts(port), options).start();
    return { port };
  });
}

async function startNats(): Promise<Server> {
  debianProgram('nats-server');
  const port = await freePort();
  return serve(port, ['nats-server', '-c', 'nats.conf'], {
    'nats.conf': `server_name: one
      listen: "127.0.0.1:-1"
      jetstream { store_dir: data }
      mqtt { listen: "127.0.0.1:${port}" }`,
  });
}

function java(artifact: string): string[] {
  return [
    'java',
    '-XX:TieredStopAtLevel=1',
    '-Xmx1g',
    '-cp',
    mavenClassPath(artifact),
    'Main.java',
  ];
}

async function startMoquette(): Promise<Server> {
  const port = await freePort();
  return serve(port, java('io.moquette:moquette-broker:0.17'), {
    'Main.java': `class Main { public static void main(String[] args) throws Exception {
      var settings = new java.util.Properties();
      settings.put("host", "127.0.0.1");
      settings.put("port", "${port}");
      settings.put("persistence_enabled", "false");
      settings.put("telemetry_enabled", "false");
      new io.moquette.broker.Server().startServer(settings);
    } }`,
  });
}

async function startHiveMq(): Promise<Server> {
  const port = await freePort();
  return serve(port, java('com.hivemq:hivemq-community-edition-embedded:2024.3'), {
    'config.xml': `<hivemq>
      <listeners><tcp-listener><port>${port}</port><bind-address>127.0.0.1</bind-address></tcp-listener></listeners>
      <persistence><mode>in-memory</mode></persistence>
      <anonymous-usage-statistics><enabled>false</enabled></anonymous-usage-statistics>
    </hivemq>`,
    'Main.java': `class Main { public static void main(String[] args) throws Exception {
      var here = java.nio.file.Path.of(".").toAbsolutePath();
      var extensions = java.nio.file.Files.createDirectory(here.resolve("extensions"));
      com.hivemq.embedded.EmbeddedHiveMQ.builder().withConfigurationFolder(here)
        .withDataFolder(here).withExtensionsFolder(extensions).build().start().join();
    } }`,
  });
}

async function startRabbitMq(): Promise<Server> {
  debianProgram('rabbitmq-server');
  const [port, mapperPort, nodePort] = [await freePort(), await freePort(), await freePort()];
  return startOwned(async fixture => {
    // Erlang would otherwise start a port mapper that outlives the test.
    fixture.own(
      await serve(mapperPort, ['epmd', '-address', '127.0.0.1', '-port', `${mapperPort}`], {}),
    );
    const { folder } = fixture;
    writeFileSync(join(folder, 'plugins'), '[rabbitmq_mqtt].');
    writeFileSync(
      join(folder, 'rabbitmq.conf'),
      `listeners.tcp = none\nmqtt.listeners.tcp.1 = 127.0.0.1:${port}\n`,
    );
    fixture.own(
      await serve(
        port,
        ['/usr/lib/rabbitmq/bin/rabbitmq-server'],
        {},
        {
          ERL_EPMD_PORT: `${mapperPort}`,
          RABBITMQ_NODENAME: 'test@localhost',
          RABBITMQ_DIST_PORT: `${nodePort}`,
          RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS:
            '-start_epmd false -kernel inet_dist_use_interface {127,0,0,1}',
          RABBITMQ_CONFIG_FILE: join(folder, 'rabbitmq.conf'),
          RABBITMQ_ENABLED_PLUGINS_FILE: join(folder, 'plugins'),
          RABBITMQ_MNESIA_BASE: join(folder, 'data'),
          RABBITMQ_LOG_BASE: join(folder, 'log'),
        },
      ),
    );
    return { port };
  });
}
