/**
 * The members of one shared subscription (`$share/name/filter`). A strategy proposes a member, and
 * the group tries the others if that one declines. Only a balanced group has a backlog of its own.
 * Each message goes to one member, with that member's own options. [MQTT-4.8.2-3]
 */
import type { Message } from '../message/message.ts';
import type { PublishRun } from '../message/publish-run.ts';
import { hashBytes } from './hash-bytes.ts';
import type { Receiver } from './receiver.ts';
import {
  Balanced,
  type GroupState,
  LeastInflight,
  RoundRobin,
  type Sender,
  type SharedStrategy,
} from './shared-strategy.ts';
import type { Member, Subscription } from './subscription.ts';

/** The order in which members are tried, lowest first. */
const Rank = { ready: 0, busy: 1, away: 2, refused: 3 } as const;
type Rank = (typeof Rank)[keyof typeof Rank];

/** The messages that wait for a balanced group on this home. */
export interface Backlog {
  /** The group needs a stored queue on this home, and has none yet. */
  readonly lacksStore: boolean;
  /** See `Receiver.isSpilling`. */
  readonly isSpilling: boolean;
  hasRoomFor(size: number): boolean;
  /** Whether a waiting message may be for this member. */
  hasJobFor(member: Member): boolean;
  /** The waiting messages, divided by the workers on this home. */
  waitingPerWorker(): number;
  /** Gives a QoS 1 or 2 message to a ready member, or queues it. @returns false if it did neither */
  offer(message: Message): boolean;
  /** Like {@link offer}, for a message that the home `from` has sent to the member `chosen`. */
  arrive(message: Message, chosen: Member | undefined, from: object): boolean;
  /** A member may have become ready. */
  wake(): void;
}

export class SharedGroup implements GroupState {
  readonly name: string;
  /** The members, unordered. Each knows its index. */
  readonly members: Member[];
  readonly hashes: number[];
  turn: number;
  changes: number;
  backlog: Backlog | null;
  /** Whether a member or the backlog took the last message that the router offered. */
  hasTakenLast = false;
  readonly #strategy: SharedStrategy;
  #keepsStored = false;
  /** The value of `changes` when `#keepsStored` was found; -1: not found yet. */
  #keepsStoredAt = -1;

  constructor(name: string, strategy: SharedStrategy = new RoundRobin()) {
    this.name = name;
    this.members = [];
    this.hashes = [];
    this.turn = 0;
    this.changes = 0;
    this.backlog = null;
    this.#strategy = strategy;
  }

  /** Whether the choice of a member depends on the members' loads. */
  get usesLoads(): boolean {
    return this.#strategy instanceof LeastInflight;
  }

  /** Whether a message must be stored even on its way to a member whose session is in memory. */
  get keepsStored(): boolean {
    if (this.#keepsStoredAt !== this.changes) {
      this.#keepsStoredAt = this.changes;
      this.#keepsStored =
        this.#strategy instanceof Balanced &&
        this.members.some(({ isStored, receiver }) => isStored && !receiver.isInMemory);
    }
    return this.#keepsStored;
  }

  /** Whether a home may give a message to a QoS 2 member, although its sender has chosen another. */
  get mayDeliverWithQos2(): boolean {
    return this.#strategy instanceof Balanced && this.members.some(({ qos }) => qos === 2);
  }

  /**
   * Gives `message` to one member. It prefers a member that keeps up, then a connected member that
   * can queue it, then an offline member that can queue it.
   *
   * @param except a receiver to skip, or null
   * @returns false if no member took the message
   */
  deliver(message: Message, topicHash: number, except: Receiver | null): boolean {
    if (this.backlog !== null && message.qos > 0 && this.backlog.offer(message)) return true;
    const { members } = this;
    const at = this.#strategy.choose(this, message, topicHash);
    if (at < 0) return this.#fallBack(message, Rank.busy, null, except);
    const member = members[at];
    if (member.receiver !== except && member.receiver.take(message, member)) {
      this.turn = at;
      return true;
    }
    return this.#fallBack(message, Rank.ready, member.receiver, except);
  }

  /** Gives one QoS 0 packet to a member unchanged. @returns false if it needs {@link deliver} */
  deliverPacket(packet: PublishRun, sender: Sender, topicHash: number): boolean {
    const at = this.#strategy.choose(this, sender, topicHash);
    if (at < 0) return false;
    const member = this.members[at];
    if (!member.receiver.takePacket?.(packet, member)) return false;
    this.turn = at;
    return true;
  }

  add(member: Member): void {
    const id = Buffer.from(member.receiver.clientId);
    this.changes += 1;
    member.position = this.members.length;
    this.members.push(member);
    this.hashes.push(hashBytes(id, 0, id.length));
  }

  remove(member: Subscription): void {
    const at = member.position;
    if (this.members[at] !== member) return;
    this.changes += 1;
    const last = this.members.pop()!;
    const hash = this.hashes.pop()!;
    member.position = -1;
    if (last === member) return;
    last.position = at;
    this.members[at] = last;
    this.hashes[at] = hash;
  }

  /** Tries each member once, starting with rank `from`. Skips `tried` and `except`. */
  #fallBack(
    message: Message,
    from: Rank,
    tried: Receiver | null,
    except: Receiver | null,
  ): boolean {
    const { members } = this;
    const count = members.length;
    for (let rank: number = from; rank <= Rank.refused; rank += 1) {
      let at = this.turn;
      for (let seen = 0; seen < count; seen += 1) {
        at = at + 1 < count ? at + 1 : 0;
        const member = members[at];
        const { receiver } = member;
        if (rankOf(member) !== rank || receiver === tried || receiver === except) continue;
        if (!receiver.take(message, member)) continue;
        this.turn = at;
        return true;
      }
    }
    return false;
  }
}

function rankOf({ receiver, isRefused }: Member): Rank {
  if (isRefused) return Rank.refused;
  if (!receiver.isConnected) return Rank.away;
  return receiver.isReady ? Rank.ready : Rank.busy;
}
