/** Finds the schema that applies to a topic. The program that owns the broker supplies the checks. */
import { FilterTree, parseTopicFilter } from '@godwit/protocol';

export interface PayloadSchema {
  /** Shown with each mismatch. */
  readonly name: string;
  /** A topic filter. It is matched after rewriting, and includes a listener's mount point. */
  readonly filter: string;
  /**
   * `refuse` drops a message that does not match. `disconnect` also closes the connection of an MQTT 3
   * publisher, which has no other way to learn of it. `mark` adds the user property `schema-error`.
   */
  readonly onMismatch: 'refuse' | 'disconnect' | 'mark';
  /**
   * Runs on the routing thread, so it must be quick. It must not throw, or keep `payload`.
   * @returns the first error; null if the payload matches
   */
  check(payload: Uint8Array): string | null;
}

export class PayloadSchemas {
  readonly all: readonly PayloadSchema[];
  /** For each filter, the index of its first schema. */
  readonly #filters: FilterTree<number>;

  /** @throws RangeError for an invalid filter or `onMismatch` */
  constructor(all: readonly PayloadSchema[], hashSeed: number) {
    this.all = [...all];
    this.#filters = new FilterTree(hashSeed);
    for (const [at, { filter, onMismatch }] of all.entries()) {
      if (parseTopicFilter(filter)?.share !== null) {
        throw new RangeError(`schemas.${at}.filter: expected a topic filter without $share`);
      }
      if (!['refuse', 'disconnect', 'mark'].includes(onMismatch)) {
        throw new RangeError(`schemas.${at}.onMismatch: expected refuse, disconnect or mark`);
      }
      if (this.#filters.get(filter) === undefined) this.#filters.set(filter, at);
    }
  }

  /** The first schema whose filter matches a topic. */
  of(topic: string): PayloadSchema | null {
    const found: number[] = [];
    this.#filters.match(topic, found);
    return found.length === 0 ? null : this.all[Math.min(...found)];
  }
}
