/** A fixture that starts servers in this process, and connects raw clients to them over TCP. */
import type { ConnackPacket, ProtocolVersion } from '@godwit/protocol';
import type { Clock } from '@godwit/runtime';
import { onRealTime, RawClient } from '@godwit/testkit';
import { Fixture } from '@godwit/testkit/fixture';
import type { ByteStream } from '@godwit/transport';
import { connectTcp } from '@godwit/transport/node';
import type { Config } from '../config/config.ts';
import { defaultConfig } from '../config/config.ts';
import type { LoadedConfig } from '../config/config-sources.ts';
import { readConfig } from '../config/load-config.ts';
import { Server } from '../server.ts';

export type Connected = RawClient & { readonly connack: ConnackPacket };
export type ConnectFields = Parameters<RawClient['connect']>[0];
type Listening = Pick<Server, 'urls'>;

/** The port of the server's first listener. */
export function portOf(server: Listening): string {
  return new URL(server.urls[0]).port;
}

export class ServerSite extends Fixture {
  /** The servers' log lines. A server writes none before `server.log.open()`. */
  readonly lines: string[] = [];

  /** @param from a configuration, or the text for the folder's `godwit.toml` */
  async startServer(from: string | Config | LoadedConfig, clock?: Clock): Promise<Server> {
    const config =
      typeof from === 'string' ? await readConfig({ file: this.write('godwit.toml', from) }) : from;
    return this.own(await Server.start(config, { write: line => this.onLine(line) }, clock));
  }

  /** Starts a server from the defaults and `changes`, on a free port and without the overload guard. */
  serveConfig(changes: Partial<Config> = {}): Promise<Server> {
    const listeners = [{ ...defaultConfig.listeners[0], port: 0 }];
    const limits = { ...defaultConfig.limits, loopDelayMaxMs: 0, ...changes.limits };
    return this.startServer({ ...defaultConfig, listeners, ...changes, limits });
  }

  protected onLine(line: string): void {
    this.lines.push(line);
  }

  /** Opens a byte stream to the server's first listener. */
  async streamTo(server: Listening): Promise<ByteStream> {
    const port = Number(portOf(server));
    return this.own(await connectTcp({ host: '127.0.0.1', port }), stream => stream.destroy());
  }

  /** Opens a connection without sending CONNECT. */
  async dial(server: Listening, version: ProtocolVersion = 5): Promise<RawClient> {
    return new RawClient(await this.streamTo(server), { ...onRealTime, version });
  }

  /** Sends CONNECT and waits for CONNACK, which may refuse the client. */
  async connectRaw(server: Listening, fields?: ConnectFields): Promise<Connected> {
    const client = await this.dial(server);
    return Object.assign(client, { connack: await client.connect(fields) });
  }
}
