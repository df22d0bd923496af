/** What joins simulated homes: a network that can be slow or split, and the store of the share map. */
import type { MeshOptions, ShareMap, ShareStore } from '@godwit/broker';
import { firstShareMap } from '@godwit/broker/internal';
import type { Clock } from '@godwit/runtime';
import { EngineError } from '@godwit/storage';
import { type FaultLink, FaultNetwork, type SeededRandom } from '@godwit/testkit';
import type { ByteStream } from '@godwit/transport';
import type { Trace } from './trace.ts';

const directions = ['toCaller', 'toListener'] as const;
const storeDelayMsMax = 20;

export class Backbone {
  readonly network: FaultNetwork;
  map: ShareMap;
  /** The store as the operator reaches it, without delay or faults. */
  readonly store: ShareStore = {
    read: () => Promise.resolve(this.map),
    replace: next => Promise.resolve(this.#replace(next)),
  };
  onChange: () => void = () => {};
  /** No link was frozen and no home cut off since the last {@link heal}. */
  isWhole = true;
  /** The true time at which the last fault ended. */
  healedAtMs: number = Number.NEGATIVE_INFINITY;
  readonly #clock: Clock;
  readonly #random: SeededRandom;
  readonly #trace: Trace;
  readonly #sharesPerMove: number;
  readonly #ends = new WeakMap<FaultLink, readonly [string, string]>();
  /** Homes that reach each other, but neither the other homes nor the store. */
  #cutOff: ReadonlySet<string> = new Set();

  /** @param splits whether the network may deliver a write in pieces */
  constructor(
    homes: readonly string[],
    clock: Clock,
    random: SeededRandom,
    trace: Trace,
    splits = true,
    lags = false,
  ) {
    this.map = firstShareMap(homes);
    this.#clock = clock;
    this.#random = random;
    this.#trace = trace;
    this.#sharesPerMove = random.pick([64, 1024]);
    this.network = new FaultNetwork({
      clock,
      random,
      splitChance: random.pick([0, splits ? 0.1 : 0]),
      delayMsMax: random.pick(lags ? [100] : [0, 2, 20, 100]),
    });
  }

  /** @param clock the clock of the home's process, so that no answer reaches a dead one */
  optionsOf(self: string, clock: Clock): MeshOptions {
    return {
      self,
      sharesPerMove: this.#sharesPerMove,
      dial: home => this.#dial(self, home),
      store: {
        read: () => this.#ask(self, clock, () => this.map),
        replace: next => this.#ask(self, clock, () => this.#replace(next)),
      },
      onWarning: text => this.#trace.add(`${self} warns: ${text}`),
    };
  }

  /** Cuts homes off. Their links fall silent and are not closed. */
  split(homes: readonly string[]): void {
    this.heal();
    this.#trace.add(`split off ${homes}`);
    this.isWhole = false;
    this.#cutOff = new Set(homes);
    for (const link of this.network.links) {
      if (this.#areApart(...this.#ends.get(link)!)) for (const way of directions) link.freeze(way);
    }
  }

  /** Resets a random link, or freezes it in one direction. */
  disturbLink(): void {
    const { links } = this.network;
    if (links.length === 0) return;
    const link = this.#random.pick(links);
    const way = this.#random.pick([...directions, null]);
    this.#trace.add(`link ${this.#ends.get(link)}: ${way ? `frozen ${way}` : 'cut'}`);
    this.isWhole = false;
    if (way === null) link.cut();
    else link.freeze(way);
  }

  heal(): void {
    if (this.isWhole) return;
    this.#trace.add('heal');
    this.isWhole = true;
    this.healedAtMs = this.#clock.wallMs();
    this.#cutOff = new Set();
    for (const link of this.network.links) for (const way of directions) link.thaw(way);
  }

  #areApart(one: string, other: string): boolean {
    return this.#cutOff.has(one) !== this.#cutOff.has(other);
  }

  #dial(self: string, home: string): ByteStream {
    if (this.#areApart(self, home)) throw new Error(`${home} is unreachable`);
    const stream = this.network.connect(home);
    this.#ends.set(this.network.links.at(-1)!, [self, home]);
    return stream;
  }

  /** A request takes effect even if its sender dies. During network faults, its answer may be lost. */
  #ask<T>(home: string, clock: Clock, request: () => T): Promise<T> {
    const random = this.#random;
    return new Promise((resolve, reject) => {
      this.#clock.after(random.int(0, storeDelayMsMax), () => {
        const answer = this.#cutOff.has(home) ? undefined : request();
        clock.after(random.int(0, storeDelayMsMax), () => {
          if (answer !== undefined && (this.isWhole || random.chance(0.8))) resolve(answer);
          else reject(new EngineError('io', 'the share store did not answer'));
        });
      });
    });
  }

  #replace(next: ShareMap): boolean {
    if (next.version !== this.map.version + 1) return false;
    const { version, homes, move } = next;
    const moving = move && `${move.from} to ${move.to}${move.isPaused ? ', paused' : ''}`;
    this.#trace.add(`map ${version}: ${homes.length} homes, move: ${moving}`);
    this.map = next;
    this.onChange();
    return true;
  }
}
