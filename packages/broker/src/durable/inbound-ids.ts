/**
 * What a durable session must remember so that no message of its publisher is taken twice.
 *
 *     QoS 2 PUBLISH → offered → accepted (in `#ids`) → PUBREL → releasing → free, and PUBCOMP goes out
 *
 * - A message's entry names its packet identifier. The session's mark takes it over before the
 *   entry is released, so recovery finds it in the mark or in an entry after `#at`.
 * - PUBCOMP waits until no crash can bring the identifier back, because the client may reuse it.
 * - A home or a site numbers its messages instead, and only the last number is kept (`hopUpTo`).
 *
 * See docs/internals/stored-messages.md and docs/adr/0006-accept-log-is-the-queue.md.
 */
import type { AcceptLog } from '@godwit/storage';
import { packetIdMax } from '../format/entry-format.ts';
import { lastHop, type ProgressMark } from '../format/progress-mark.ts';
import { lastSiteId } from '../format/site-id.ts';

/** The packet identifier or number of each message that recovery has found, with its position. */
export type FoundInbound = readonly (readonly [id: number, at: number])[];

interface InboundOwner {
  readonly isOver: boolean;
  /** Has the session's mark written again. */
  progressed(): void;
}

export class InboundIds {
  /** The number or id of the last durable message from a home or a site. */
  hopUpTo = 0;
  readonly #owner: InboundOwner;
  readonly #log: AcceptLog;
  /** Packet identifiers of the client's own messages that are in the log and wait for PUBREL. */
  readonly #ids = new Set<number>();
  /** Log position of the newest message that is durable. */
  #at = 0;
  /** Log position of the newest message, which need not be durable yet. */
  #offeredAt = 0;
  /** Releases of packet identifiers that are not durable yet. */
  #releasing = 0;

  constructor(owner: InboundOwner, log: AcceptLog) {
    this.#owner = owner;
    this.#log = log;
  }

  /** Whether a crash could bring back any packet identifier. */
  get isInUse(): boolean {
    return this.#ids.size > 0 || this.#offeredAt > this.#at || this.#releasing > 0;
  }

  /** The publisher's part of the session's mark. */
  get progress(): Pick<ProgressMark, 'inboundAt' | 'inbound' | 'hopUpTo'> {
    return { inboundAt: this.#at, inbound: [...this.#ids], hopUpTo: this.hopUpTo };
  }

  /** Notes that a message is on its way to the disk. */
  offered(at: number): void {
    this.#offeredAt = at;
  }

  /** Notes that a QoS 2 message is durable. @param awaitsPubrel false if PUBREL has come already */
  accepted(packetId: number, at: number, awaitsPubrel: boolean): void {
    if (awaitsPubrel) this.#ids.add(packetId);
    this.#at = at;
    this.#owner.progressed();
  }

  /** Notes that a numbered message is durable, in the entry at `at` if that is not 0. */
  hopAccepted(hop: number, at: number): void {
    this.hopUpTo = hop;
    if (at !== 0) this.#at = at;
    this.#owner.progressed();
  }

  /** Calls `then` once no crash can bring this packet identifier back. */
  release(packetId: number, then: () => void): void {
    if (this.#ids.delete(packetId)) this.#storeRelease(then);
    // Recovery takes identifiers from all entries after the mark, so the mark must follow the entry.
    else if (this.#offeredAt > this.#at) this.#afterOffered(() => this.#storeRelease(then));
    // This may be a repeated PUBREL whose first copy still waits for the disk.
    else if (this.#releasing > 0) this.#storeRelease(then);
    else then();
  }

  /** Removes all packet identifiers from the disk, then calls `then`. */
  releaseAll(then: () => void): void {
    this.#afterOffered(() => {
      this.#ids.clear();
      this.#storeRelease(then);
    });
  }

  /** Forgets the packet identifiers of a session that has ended. */
  clear(): void {
    this.#ids.clear();
  }

  /** Restores the state from the mark and from newer entries. @returns the identifiers in use */
  restore(mark: ProgressMark, found: FoundInbound, isHome: boolean): ReadonlySet<number> {
    if (isHome) [this.hopUpTo, this.#at] = lastHop(mark, found);
    else this.#restoreIds(mark, found);
    // Entries after the mark may soon be removed, so the mark must take over what they say.
    if (this.#at > mark.inboundAt) this.#owner.progressed();
    return this.#ids;
  }

  #restoreIds(mark: ProgressMark, found: FoundInbound): void {
    this.#at = mark.inboundAt;
    this.hopUpTo = lastSiteId(mark, found);
    for (const packetId of mark.inbound) this.#ids.add(packetId);
    for (const [packetId, at] of found) {
      if (at <= mark.inboundAt) continue;
      if (packetId <= packetIdMax) this.#ids.add(packetId);
      this.#at = Math.max(this.#at, at);
    }
  }

  #afterOffered(then: () => void): void {
    this.#releasing += 1;
    this.#log.settle(() => {
      this.#releasing -= 1;
      then();
    });
  }

  #storeRelease(then: () => void): void {
    if (!this.#owner.isOver) this.#owner.progressed();
    this.#afterOffered(then);
  }
}
