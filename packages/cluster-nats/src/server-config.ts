/** Writes the configuration of a nats-server that is fit to be a log server. */
import { type PoolOptions, systemUser } from './server-pool.ts';

export interface ServerConfigOptions {
  readonly cluster: string;
  /** Name of the Godwit node on the same machine. */
  readonly node: string;
  /** `host:port` for Godwit nodes. */
  readonly listen: string;
  /** `host:port` of the monitoring port. */
  readonly monitor: string;
  /** `host:port` for the other log servers. */
  readonly route: string;
  /** The `route` of every log server. */
  readonly routes: readonly string[];
  readonly folder: string;
  readonly bytesMax: number;
  readonly tls?: PoolOptions['tls'];
  /** Lets the nodes place logs on this server by its name, and remove servers. */
  readonly systemPassword?: string | undefined;
}

export function serverConfig(options: ServerConfigOptions): string {
  const quote = JSON.stringify;
  const { tls, systemPassword } = options;
  const login = `{ user: ${systemUser}, password: ${quote(systemPassword)} }`;
  const managed = [
    `server_tags: [${quote(options.node)}]`,
    `accounts { $SYS { users: [${login}] } }`,
  ];
  const secure = tls
    ? [
        'tls {',
        `  ca_file: ${quote(tls.ca)}`,
        `  cert_file: ${quote(tls.cert)}`,
        `  key_file: ${quote(tls.key)}`,
        '  verify: true',
        '}',
      ]
    : [];
  return [
    `server_name: ${quote(options.node)}`,
    `listen: ${quote(options.listen)}`,
    `http: ${quote(options.monitor)}`,
    ...(systemPassword === undefined ? [] : managed),
    ...secure,
    'jetstream {',
    `  store_dir: ${quote(options.folder)}`,
    '  # Keep this below the free space: a full disk turns JetStream off.',
    `  max_file_store: ${options.bytesMax}`,
    '  # Without this, a power cut loses acknowledged messages.',
    '  sync_interval: always',
    '}',
    'cluster {',
    `  name: ${quote(options.cluster)}`,
    `  listen: ${quote(options.route)}`,
    `  routes: [${options.routes.map(route => quote(`nats://${route}`)).join(', ')}]`,
    '  ping_interval: "2s"',
    ...secure.map(line => `  ${line}`),
    '}',
    '',
  ].join('\n');
}
