/**
 * Remembers when retained values were deleted, so that a site and its centre can tell a deletion from a
 * value that was lost. Each is a retained message on a private topic, `$godwit-deleted/TOPIC`, so it is
 * stored and replicated like any other. It counts only while TOPIC has no value. Its payload is the time,
 * a blank, and the deletion's last loop mark. Without room, a deletion is not remembered.
 */
import { decodePublishProperties } from '@godwit/protocol/internal';
import type { HookRunner } from '../hooks/hook-runner.ts';
import { encodeMessage } from '../message/encode-message.ts';
import type { Message } from '../message/message.ts';
import { isTenantRemoval } from '../message/tenant-removal.ts';
import type { Limits } from '../settings/limits.ts';
import { type DistributeContext, distribute } from './distribute.ts';
import { retainedShortage } from './retained-room.ts';
import { type WalkContext, walkRetained } from './walk-retained.ts';

interface DeletionsContext extends DistributeContext {
  readonly limits: Limits;
  readonly hookRunner: HookRunner;
}

export interface Deletion {
  readonly topic: string;
  /** The calendar time. */
  readonly atMs: number;
  /** The last value of its user property `godwit-via`; empty without one. */
  readonly via: string;
}

export const deletedPrefix = '$godwit-deleted/';
/** Upper bounds on the remembered deletions: a number, and a fraction of `retainedMessagesMax`. */
const [countMax, countFraction] = [10_000, 1 / 32];
/** Upper bound on the characters of a remembered topic or mark. */
const lengthMax = 1000;

/** Visits the deletions of the topics that match `filter`. The parameters are those of `walkRetained`. */
export function walkDeletions(
  context: WalkContext,
  filter: string,
  visit: (deletion: Deletion) => void,
  goesOn: (isBlocked: boolean) => boolean | Promise<boolean>,
): Promise<boolean> {
  const read = ({ topic, payload }: Message): void => {
    const [time, ...via] = Buffer.from(payload).toString().split(' ');
    visit({ topic: topic.slice(deletedPrefix.length), atMs: Number(time), via: via.join(' ') });
  };
  return walkRetained(context, deletedPrefix + filter, read, goesOn);
}

export class Deletions {
  /** A centre remembers every deletion. Elsewhere, only a reader asks for that. */
  readonly notesAll: boolean;
  readonly #context: DeletionsContext;
  /** By topic, the payloads that are written once the current delivery has ended. */
  readonly #noted = new Map<string, string>();
  /** The writes until the oldest deletions are removed again; infinite while that happens. */
  #untilTrim = 0;

  constructor(context: DeletionsContext, notesAll: boolean) {
    this.#context = context;
    this.notesAll = notesAll;
    context.router.reserve(deletedPrefix, 'private');
  }

  /** Remembers that this empty retained message has deleted its topic's value now. */
  note(message: Message): void {
    const { clock } = this.#context;
    const { topic } = message;
    if (topic.startsWith('$') || topic.length > lengthMax || isTenantRemoval(message)) return;
    if (this.#noted.size >= this.#countMax) return;
    const { userProperties } = decodePublishProperties(message) ?? {};
    const via = userProperties?.findLast(([name]) => name === 'godwit-via')?.[1] ?? '';
    if (this.#noted.size === 0) clock.defer(() => this.#writeNoted());
    this.#noted.set(topic, `${Math.floor(clock.calendarMs())} ${via.slice(0, lengthMax)}`);
  }

  get #countMax(): number {
    return Math.min(countMax, Math.floor(this.#context.limits.retainedMessagesMax * countFraction));
  }

  #writeNoted(): void {
    for (const [topic, text] of this.#noted) this.#write(topic, text);
    this.#untilTrim -= this.#noted.size;
    this.#noted.clear();
    if (this.#untilTrim <= 0) void this.#trim();
  }

  #write(topic: string, text: string): void {
    const { router, homes, durability, hookRunner } = this.#context;
    if (hookRunner.isStopped || durability?.isFull) return;
    const payload = Buffer.from(text);
    const record = encodeMessage(
      { topic: deletedPrefix + topic, payload, qos: 1, retain: true },
      '',
    );
    const route = router.route(record.bytes, record.topicStart, record.topicEnd);
    if (homes !== null && homes.verdict(record, route) !== 'go') return;
    if (retainedShortage(this.#context, record) === null)
      distribute(this.#context, record, route, null, 0);
  }

  /** Removes the oldest deletions beyond the bound. */
  async #trim(): Promise<void> {
    const context = this.#context;
    const all: Deletion[] = [];
    this.#untilTrim = Number.POSITIVE_INFINITY;
    const goesOn = (isBlocked: boolean): boolean => !isBlocked && !context.hookRunner.isStopped;
    await walkDeletions(context, '#', one => all.push(one), goesOn);
    all.sort((one, other) => other.atMs - one.atMs);
    for (const { topic } of all.slice(this.#countMax)) this.#write(topic, '');
    this.#untilTrim = this.#countMax / 4;
  }
}
