/** The door threads and the homes' threads of a node. It tells them where the homes run. */
import { isDeepStrictEqual } from 'node:util';
import type { HomeAdmin } from '@godwit/admin';
import { sleep } from '@godwit/runtime';
import { divideMemory } from '@godwit/runtime/memory';
import type { ByteStream } from '@godwit/transport';
import type { TlsServerOptions } from '@godwit/transport/node';
import type { Address } from '../../config/cluster-config.ts';
import type { Config } from '../../config/config.ts';
import type { LoadedConfig } from '../../config/config-sources.ts';
import type { HomeRole } from '../../home/server-host.ts';
import { type Bind, type BoundListener, bindListener } from '../../listeners/bind-listener.ts';
import type { DoorPort } from '../../threads/door-thread.ts';
import { DoorThreads } from '../../threads/door-threads.ts';
import { newPipe, openPipe } from '../../threads/pipe.ts';
import { logSink } from '../../threads/thread-log.ts';
import type { NodeHomes } from '../failover/node-homes.ts';
import type { NodeParts } from '../failover/node-parts.ts';
import type { Machines } from '../membership/node-context.ts';
import type { DoorHealth, ThreadPace } from '../membership/node-health.ts';
import type { DoorNode, NodeDoor } from './door-worker.ts';
import { type Directory, emptyDirectory, type PipeTo } from './home-links.ts';
import { memoryParts, takeMemory } from './memory-part.ts';
import { passLink } from './pass-link.ts';
import { checked, type NodeState, resultOf, settingsOf, stepMs } from './slot-messages.ts';
import { type SlotHost, ThreadedSlot } from './threaded-slot.ts';

/** A scrape goes on without a home whose thread takes longer. */
const metricsMs = 3_000;
/** A door that has not reported for this long counts as hung. */
const hungMs = 5_000;

interface DoorState {
  /** The number of connections that the door carries to other nodes. */
  readonly carried: number;
  readonly pace: ThreadPace;
  /** Counted in steps, so that a stall of the whole process is not blamed on the door. */
  silentMs: number;
}

interface ThreadOptions {
  readonly doors: number;
  /** The value of `threads.homes`. With 1, the homes stay on the main thread. */
  readonly homes: number;
  /** Applies a configuration that a home's thread has reloaded to the node's ports and log. */
  use(loaded: LoadedConfig): Promise<void>;
}

export class NodeThreads {
  readonly #parts: NodeParts;
  readonly #homes: NodeHomes;
  readonly #options: ThreadOptions;
  readonly #doors: DoorThreads<NodeDoor>;
  /** The last report of each door, by its number. */
  readonly #doorStates = new Map<number, DoorState>();
  /** The directory and the configuration that the doors have. */
  #directory = emptyDirectory;
  #config: Config;

  constructor(parts: NodeParts, homes: NodeHomes, options: ThreadOptions) {
    this.#parts = parts;
    this.#homes = homes;
    this.#options = options;
    this.#config = parts.settings.config;
    Object.assign(parts.door.front.metrics, { doorRestarts: 0 });
    this.#doors = new DoorThreads({
      count: options.doors,
      module: new URL('door-worker', import.meta.url),
      front: parts.door.front,
      config: () => ({ ...this.#config, cluster: parts.cluster }),
      start: door => door.call('follow', this.#directory),
      addCounts: counts => this.#addCounts(counts),
      callsOf: (door): DoorNode => ({
        pipeTo: this.#pipeTo,
        setState: (carried, pace) => this.#doorStates.set(door, { carried, pace, silentMs: 0 }),
      }),
    });
    const host = this.#slotHost();
    if (options.homes > 1)
      homes.newSlot = (node, home, key) => new ThreadedSlot(node, home, key, host);
  }

  /** Number of connections that the doors carry to other nodes. */
  get carried(): number {
    return this.#doorStates.values().reduce((sum, { carried }) => sum + carried, 0);
  }

  get health(): DoorHealth {
    const hung = this.#doorStates.entries().find(([, { silentMs }]) => silentMs > hungMs);
    return {
      latePace: this.#doorStates.values().find(({ pace }) => pace.isLate)?.pace,
      hungThread: hung && `door-${hung[0]}`,
    };
  }

  /** The homes that serve on threads, for the node's metrics. */
  get homeAdmins(): Pick<HomeAdmin, 'metrics'>[] {
    const { cluster, clock, stopping } = this.#parts;
    const running = this.#slots.filter(({ failover }) => failover.term !== null);
    return running.map(({ thread, parts }) => ({
      async metrics() {
        const asking = thread?.call('metrics').catch(() => undefined);
        const none = { home: Number(parts.home), node: cluster.node, thread: -1, measurements: [] };
        return (await Promise.race([asking, sleep(clock, metricsMs, stopping)])) ?? none;
      },
    }));
  }

  /** Several doors can share neither a Unix socket nor an inherited one. */
  readonly bind: Bind = (listener, options) =>
    this.#options.doors > 0 && listener.type !== 'unix' && listener.fd === undefined
      ? this.#doors.bind(listener, options)
      : bindListener(listener, options);

  bindLinkPort(address: Address, tls: TlsServerOptions | undefined): Promise<BoundListener> {
    const { log } = this.#parts;
    const port = { ...address, type: tls ? 'mqtts' : 'mqtt', isLinkPort: true } as DoorPort;
    const onStream = (stream: ByteStream): void =>
      passLink(stream, this.#parts, (key, node) => this.#pipeTo(key, node).then(openPipe));
    // The node at the other end raises the alarm.
    const onError = ({ message }: Error): void => log.debug('a link failed', { error: message });
    return this.bind(port, {
      tls,
      log,
      onStream,
      onAcceptError: onError,
      onHandshakeError: onError,
    });
  }

  /** Gives a home on the main thread its part of the memory. */
  takeMemory(): Pick<HomeRole, 'limitsOf'> {
    return this.#options.homes > 1 ? takeMemory(this.#memoryParts) : {};
  }

  /** Runs until the node stops. */
  async run(): Promise<void> {
    const { clock, stopping } = this.#parts;
    while (!stopping.aborted) {
      this.update();
      for (const state of this.#doorStates.values()) state.silentMs += stepMs;
      await sleep(clock, stepMs, stopping);
    }
  }

  /** Sends each thread what has changed. */
  update(): void {
    const { config } = this.#parts.settings;
    if (config !== this.#config) {
      this.#config = config;
      this.#doors.configure();
    }
    const directory = this.#readDirectory();
    if (!isDeepStrictEqual(directory, this.#directory)) {
      this.#directory = directory;
      for (const door of this.#doors.running) door.tell('follow', directory);
    }
    const state = this.#state();
    for (const slot of this.#slots) slot.update(state);
  }

  /** Has the homes on threads reload. Each result is null, or the keys that need a restart. */
  reread(): Promise<readonly string[] | null>[] {
    return this.#slots.flatMap(
      ({ thread }) => thread?.call('reread').then(resultOf, () => null) ?? [],
    );
  }

  /** Closes the doors' links, which ends their clients' connections in order. */
  async disconnect(): Promise<void> {
    await Promise.allSettled(this.#doors.running.map(door => door.call('follow', emptyDirectory)));
  }

  async close(): Promise<void> {
    await this.#doors.close();
    divideMemory(1);
  }

  get #slots(): ThreadedSlot[] {
    return this.#homes.all.filter(slot => slot instanceof ThreadedSlot);
  }

  get #memoryParts(): number {
    const { map, first } = this.#homes;
    const { cluster, machines } = this.#parts;
    const chosen = cluster.homes ?? machines?.chosenHomes;
    const homes = Math.max(map.homes.length, chosen ?? 1);
    const homesPerNode = chosen === undefined ? this.#options.homes : null;
    return memoryParts(homes, first.record?.nodes.length ?? 0, homesPerNode);
  }

  get #source(): LoadedConfig {
    const { source } = this.#parts.settings;
    if ('again' in source) return source;
    return { config: source, places: new Map(), again: async () => this.#source };
  }

  readonly #pipeTo: PipeTo = async (key, node) => {
    const thread = this.#slots.find(({ parts }) => parts.key === key)?.thread;
    return (
      thread?.call('pipe', node) ?? newPipe(stream => this.#parts.linkPort.accept(stream, node))
    );
  };

  #slotHost(): SlotHost {
    const { log, door } = this.#parts;
    return {
      state: () => this.#state(),
      addCounts: counts => this.#addCounts(counts),
      calls: {
        log: logSink(log, {}),
        pipeTo: this.#pipeTo,
        readSettings: () => checked(this.#source.again().then(settingsOf)),
        checkListeners: wanted => checked(door.front.listeners.check(wanted)),
        useSettings: settings => this.#options.use({ ...settings, again: this.#source.again }),
      },
    };
  }

  #readDirectory(): Directory {
    const { door, cluster, linkPort } = this.#parts;
    const homes = this.#homes.all.flatMap(({ parts: { home, key, watch }, failover }) => {
      const place = watch.address ?? (failover.term && cluster);
      const isServing = door.routes.to(home) !== null;
      return place ? { home, key, node: place.node, link: place.link, isServing } : [];
    });
    return { map: door.routes.map, homes, certificates: linkPort.certificates };
  }

  #state(): NodeState {
    const { door, peers, clock, machines } = this.#parts;
    const { isStopping, isDraining, isListening, front } = door;
    const { urls, certificates, isNative } = front.listeners;
    const { first, map, terms } = this.#homes;
    return {
      directory: this.#directory,
      door: { isStopping, isDraining, isListening },
      listeners: { urls, certificates, isNative },
      metrics: { ...front.metrics },
      settings: settingsOf(this.#source),
      reports: peers.reports,
      majorityOffsetMs: peers.isOutvoted ? peers.wallMs() - clock.monotonicMs() : null,
      machines: machines && fieldsOf(machines),
      homesPerServer: machines?.homesPerServer(map.homes.length) ?? map.homes.length,
      firstRecord: first.record,
      roomBytes: this.#parts.roomBytes(),
      runningHomes: terms.length,
      memoryParts: this.#memoryParts,
    };
  }

  #addCounts(counts: Readonly<Record<string, number>>): void {
    const { counters, door } = this.#parts;
    const tables: object[] = [counters, door.router.counters, door.front.metrics];
    for (const [name, count] of Object.entries(counts)) {
      (tables.find(table => name in table) as Record<string, number>)[name] += count;
    }
  }
}

function fieldsOf(machines: Machines): NodeState['machines'] {
  const { cluster, server, names, leaving, problems, wantedHomes, layout } = machines;
  return { cluster, server, names, leaving, problems, wantedHomes, layout };
}
