/**
 * Takes shared messages back from the sessions of workers that are offline or have slowed
 * down. A message leaves a stored session only once its group has stored it.
 */
import type { Message } from '../message/message.ts';
import type { Session } from '../session/session.ts';
import type { GroupContext } from './group-context.ts';

/** Upper bounds on what one session returns before other work gets a turn. */
const stepMessagesMax = 1000;
const stepBytesMax = 4 * 1024 * 1024;
/** A connected worker keeps this many seconds of unsent messages. */
const lagSecondsMax = 2;
/** After this time offline, a worker also loses the messages that it has not acknowledged. */
const abandonedSeconds = 30;

/** Queues a message for its group. @returns false if it has to stay in its session */
type Requeue = (message: Message, groupFilter: string, from: Session) => boolean;

export class JobReturns {
  readonly #context: GroupContext;
  readonly #requeue: Requeue;
  /** The sessions that are returning messages, each with a call that ends its wait for the disk. */
  readonly #busy = new Map<Session, (isStored: boolean) => void>();
  /** Former workers whose unsent messages must return once they are durable and the disk has room. */
  readonly #leavers = new Set<Session>();

  constructor(context: GroupContext, requeue: Requeue) {
    this.#context = context;
    this.#requeue = requeue;
  }

  /** Call this once a second. */
  tick(sessions: Iterable<Session>): void {
    const isFull = this.#context.durability?.isFull;
    // A queue sends nothing while it waits for the disk, but only sending can empty a full disk.
    if (isFull) for (const endWait of this.#busy.values()) endWait(false);
    for (const session of sessions)
      if (this.#mustReturn(session) && !this.#busy.has(session)) void this.#run(session);
    for (const session of isFull ? [] : this.#leavers)
      if (!this.#busy.has(session) && this.#leavers.delete(session)) void this.#returnAll(session);
  }

  /** Takes back the unsent messages of a worker that has unsubscribed, however fast it is. */
  async returnUnsent(session: Session): Promise<void> {
    if (session.queue.length === 0) return;
    // Only durable messages can return, so the others need a second attempt.
    this.#context.durability?.engine.accepts.settle(() => this.#leavers.add(session));
    if (!this.#busy.has(session)) await this.#returnAll(session);
  }

  async #returnAll(session: Session): Promise<void> {
    if (session.queue.length > 0 && this.#mayReturn(session)) await this.#run(session, true);
    if (this.#context.durability?.isFull) this.#leavers.add(session);
  }

  #mayReturn({ clientId }: Session): boolean {
    const { durability, homes } = this.#context;
    // A session that has begun to move to another home is being copied, and must not change.
    return durability?.isFull !== true && homes?.serves(clientId) !== false;
  }

  #mustReturn(session: Session): boolean {
    const { queue, isConnected, worker } = session;
    if (worker === null || !this.#mayReturn(session)) return false;
    const keptMax = isConnected ? lagSecondsMax * worker.perSecond : 0;
    // A message that waits only for the disk will be sent in a moment.
    const isWaiting = !isConnected || session.inflightMessages > 0;
    return (isWaiting && queue.length > keptMax) || isAbandoned(session);
  }

  async #run(session: Session, returnsAll = false): Promise<void> {
    this.#busy.set(session, () => {});
    // The group may give returned messages to this session again, so they must not prolong the run.
    for (let left = session.queue.length + session.inflightMessages; left > 0;) {
      // The engine itself reports a failed read.
      const count = await this.#step(session).catch(() => 0);
      if (count === 0) break;
      left -= count;
      await new Promise<void>(next => this.#context.clock.defer(next));
      if (!returnsAll && !this.#mustReturn(session)) break;
    }
    this.#busy.delete(session);
  }

  /** Resolves with the number of messages that the session has returned. */
  async #step(from: Session): Promise<number> {
    let [count, bytes] = [0, 0];
    await from.queue.returnJobs({
      messagesMax: stepMessagesMax,
      includesInflight: isAbandoned(from),
      give: (message, filter) => {
        if (bytes >= stepBytesMax || !this.#mayReturn(from)) return false;
        if (!this.#requeue(message, filter, from)) return false;
        this.#context.metrics.messagesReassigned += 1;
        count += 1;
        bytes += message.size;
        return true;
      },
      stored: async () => {
        const isStored = await new Promise<boolean>(resolve => {
          this.#busy.set(from, resolve);
          this.#context.durability!.engine.accepts.settle(() => resolve(true));
        });
        return isStored && this.#context.homes?.serves(from.clientId) !== false;
      },
    });
    return count;
  }
}

function isAbandoned({ isConnected, inflightMessages, worker }: Session): boolean {
  return !isConnected && inflightMessages > 0 && worker!.offlineSeconds >= abandonedSeconds;
}
