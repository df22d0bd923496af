/** Creates the components of one broker, connects them to each other, and starts and stops them. */
import type { ByteStream } from '@godwit/transport';
import type { Entrance } from './admission/entrance.ts';
import { ClientControl } from './control/client-control.ts';
import { TenantControl } from './control/tenant-control.ts';
import { packetHandlers } from './handlers/packet-handlers.ts';
import { Inspector } from './inspect/inspector.ts';
import { ConnectionTable } from './lifecycle/connection-table.ts';
import { Lifecycle } from './lifecycle/lifecycle.ts';
import { MeshHome } from './mesh/mesh-home.ts';
import { type BrokerParts, newContext } from './new-context.ts';
import type { BrokerOptions, CloseOptions } from './options/broker-options.ts';
import { Presence } from './presence/presence.ts';
import { DelayedMessages } from './publishing/delayed-messages.ts';
import { LocalPublisher } from './publishing/local-publisher.ts';
import { ReaderTable } from './reader/reader-table.ts';
import { StreamsHome } from './streams/streams-home.ts';

export class Assembly {
  readonly context: BrokerParts;
  readonly readers: ReaderTable;
  readonly publisher: LocalPublisher;
  readonly connections: ConnectionTable;
  readonly clients: ClientControl;
  readonly tenants: TenantControl;
  readonly lifecycle: Lifecycle;
  readonly inspector: Inspector;
  readonly home: MeshHome | undefined;
  readonly streams: StreamsHome;
  readonly #delayed: DelayedMessages;

  constructor(options: BrokerOptions) {
    const { engine } = options;
    const context = newContext(options);
    this.context = context;
    this.readers = new ReaderTable(context, options.readers ?? {});
    for (const ban of options.bans ?? []) context.admission.bans.add(ban);
    this.publisher = new LocalPublisher(context);
    this.#delayed = new DelayedMessages(context);
    const handlers = packetHandlers(context, this.publisher, this.#delayed);
    this.connections = new ConnectionTable(context, handlers, engine);
    this.clients = new ClientControl(context, this.connections.all);
    const home =
      options.mesh &&
      new MeshHome(context, options.mesh, options.strictOrder === true, {
        publishWill: will => this.publisher.publishWill(will),
        onKept: topic => this.#delayed.expect(topic),
        onGained: () => {
          this.#delayed.start();
          context.presence?.onGained();
          this.#limitOffline();
        },
      });
    this.home = home;
    context.homes = home?.others ?? null;
    this.tenants = new TenantControl(context, this.clients, this.publisher, home);
    const streams = new StreamsHome(context, this.readers, home, options, () =>
      this.clients.reauthorize(),
    );
    this.streams = streams;
    context.feeds = streams.feeds;
    this.lifecycle = new Lifecycle(context, this.connections, this.readers, streams, home);
    this.inspector = new Inspector({
      context,
      connections: this.connections.all,
      phase: () => this.lifecycle.phase,
      storage: () => context.durability?.health,
    });
    engine?.onHealth((health, error) => {
      if (health !== 'failed') return;
      this.tenants.stop();
      this.lifecycle.fail(() => options.onFailure?.(error!));
    });
  }

  start(): Promise<void> {
    const started = this.lifecycle.start(
      will => this.publisher.publishWill(will),
      // Wills and other homes' messages reach the stored sessions before the start has ended.
      () => this.#limitOffline(),
    );
    // The caller handles a failure.
    started.then(
      () => this.#onStarted(),
      () => {},
    );
    return started;
  }

  /** Serves a client, or refuses it unless the broker is running. */
  accept(stream: ByteStream, entrance: Entrance, node?: string): void {
    if (this.lifecycle.phase === 'running') this.connections.accept(stream, entrance, node);
    else this.connections.refuse(stream);
  }

  close(options: CloseOptions): Promise<void> {
    this.#delayed.stop();
    this.tenants.stop();
    this.context.presence?.stop();
    return this.lifecycle.close(options);
  }

  #limitOffline(): void {
    if (this.context.clientLimits.rules.length > 0) this.clients.limitOffline();
  }

  #onStarted(): void {
    const context = this.context;
    this.#delayed.start();
    if (context.presence !== null) context.presence.start();
    else
      context.hookRunner.notify('removing presence records', null, () =>
        Presence.removeAll(context),
      );
  }
}
