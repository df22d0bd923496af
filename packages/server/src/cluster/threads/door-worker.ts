/** The entry of a node's door thread. It has a link of its own to each home of the cluster. */
import { workerData } from 'node:worker_threads';
import { systemClock as clock } from '@godwit/runtime';
import type { ByteStream } from '@godwit/transport';
import type { ClusterConfig } from '../../config/cluster-config.ts';
import { type DoorOwner, type DoorPort, DoorThread } from '../../threads/door-thread.ts';
import { openPipe } from '../../threads/pipe.ts';
import { NodeDispatcher } from '../door/node-dispatcher.ts';
import { Routes } from '../door/routes.ts';
import { EventLoopLagMeter } from '../health/event-loop-lag-meter.ts';
import type { ThreadPace } from '../membership/node-health.ts';
import { type Directory, HomeLinks, type PipeTo } from './home-links.ts';
import { passLink } from './pass-link.ts';

const reportMs = 500;

/** A node's main thread, as a door sees it. */
export interface DoorNode {
  readonly pipeTo: PipeTo;
  /** @param carried the number of connections that the door carries to other nodes */
  setState(carried: number, pace: ThreadPace): void;
}

export class NodeDoor extends DoorThread<DoorOwner & DoorNode> {
  readonly #counters = Object.assign(this.counts, {
    clusterWaitsEnded: 0,
    clusterStreamsEvicted: 0,
  });
  readonly #routes: Routes = new Routes(() => this.#dispatcher.retry());
  readonly #dispatcher = new NodeDispatcher(
    this.#routes,
    { clock, config: () => this.config, counters: this.#counters },
    this.#counters,
  );
  readonly #pipeTo: PipeTo = (key, node) => this.main.call('pipeTo', key, node);
  readonly #cluster: ClusterConfig = this.config.cluster!;
  readonly #links = new HomeLinks(
    { cluster: this.#cluster, clock, counters: this.#counters },
    this.#pipeTo,
    () => this.#route(),
  );

  follow(directory: Directory): void {
    this.#links.follow(directory);
    this.#route();
  }

  async keepReporting(): Promise<void> {
    const meter = new EventLoopLagMeter(clock);
    for (;;) {
      this.main.tell('setState', this.#links.carried, meter.pace);
      await meter.sleep(reportMs);
    }
  }

  protected entrance(port: DoorPort): (stream: ByteStream) => void {
    if (!port.isLinkPort) return this.#dispatcher.entrance(port);
    const context = { cluster: this.#cluster, clock };
    return stream =>
      passLink(stream, context, (key, node) => this.#pipeTo(key, node).then(openPipe));
  }

  #route(): void {
    const { map, homes } = this.#links.directory;
    const serving = homes.filter(({ isServing }) => isServing);
    this.#routes.replace(map, new Map(serving.map(({ home, key }) => [home, this.#links.to(key)])));
  }
}

void new NodeDoor(workerData).keepReporting();
