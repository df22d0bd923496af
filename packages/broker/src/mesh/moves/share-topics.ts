/**
 * Lists the retained topics of the shares that a home is about to give away. One walk through all
 * topics serves all steps of the move, because new topics are noted as they are put.
 */
import { isLocalTopic } from '../../routing/reserved-topic.ts';
import { shareOf } from '../../shares/share-map.ts';
import type { MeshContext } from '../peers/mesh-context.ts';

/** Topics or sessions that are looked at before other work gets a turn. */
export const keysAtOnce = 4096;

/** Visits the topics of all retained messages, and lets other work run meanwhile. */
export async function eachTopic(
  { retained, clock }: MeshContext,
  visit: (topic: string) => void,
): Promise<void> {
  let seen = 0;
  for (const message of retained.all(clock)) {
    if (message !== null) visit(message.topic);
    seen += 1;
    if (seen % keysAtOnce === 0) await new Promise<void>(go => clock.defer(go));
  }
}

export class ShareTopics {
  readonly #context: MeshContext;
  /** The topics of the shares that no step has taken yet. */
  readonly #byShare = new Map<number, Set<string>>();
  #step: { readonly shares: ReadonlySet<number>; note(topic: string): void } | null = null;

  constructor(context: MeshContext) {
    this.#context = context;
  }

  /** Finds the topics of `shares`, unless they are known. */
  async find(shares: readonly number[]): Promise<void> {
    if (shares.every(share => this.#byShare.has(share))) return;
    this.clear();
    for (const share of shares) this.#byShare.set(share, new Set());
    const add = (topic: string): void => this.#add(topic);
    this.#context.retained.onPut = add;
    await eachTopic(this.#context, add);
  }

  /** Calls `note` for each topic of a step's shares, and again whenever such a topic is put. */
  take(shares: readonly number[], note: (topic: string) => void): void {
    this.#step = { shares: new Set(shares), note };
    for (const share of shares) {
      for (const topic of this.#byShare.get(share)!) note(topic);
      this.#byShare.delete(share);
    }
  }

  /** Forgets all topics, and stops noting new ones. */
  clear(): void {
    this.#context.retained.onPut = null;
    this.#byShare.clear();
    this.#step = null;
  }

  #add(topic: string): void {
    if (isLocalTopic(topic)) return;
    const share = shareOf(topic);
    if (this.#step?.shares.has(share)) this.#step.note(topic);
    else this.#byShare.get(share)?.add(topic);
  }
}
