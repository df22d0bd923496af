/**
 * Tells whether another home has room for a retained message. A home announces the accounts that
 * may add no topic. Their existing topics may still change, so it is asked about each such message.
 */
import { retainedItemBytes } from '../../load/memory-budget.ts';
import type { Message } from '../../message/message.ts';
import type { Shortage } from '../../retained/retained-accounts.ts';
import type { Peer } from '../peers/peer.ts';
import type { PeerTable } from '../peers/peer-table.ts';
import type { Requests } from '../peers/requests.ts';
import { textOf } from '../wire/frames.ts';

const service = '$retained-room';
const timeoutMs = 5000;

type Question = [topic: string, account: number, size: number];

export class RemoteRetainedRoom {
  readonly #table: PeerTable;
  readonly #requests: Requests;
  /** The answers that have arrived in this turn of the event loop, by question. */
  readonly #answers = new Map<string, Shortage | null>();

  constructor(table: PeerTable, requests: Requests) {
    this.#table = table;
    this.#requests = requests;
    requests.serve(service, body => {
      const question = JSON.parse(textOf(body)) as Question;
      return Buffer.from(JSON.stringify(table.context.retained.shortageFor(...question)));
    });
  }

  shortage(message: Message): Shortage | null {
    if (this.#fullPeer(message) === undefined) return null;
    const answer = this.#answers.get(questionOf(message));
    return answer === undefined ? this.#likelyShortage(message) : answer;
  }

  /** Resolves when {@link shortage} has the other home's answer; null if it needs none. */
  ask(message: Message): Promise<void> | null {
    const peer = this.#fullPeer(message);
    if (peer === undefined) return null;
    const question = questionOf(message);
    if (this.#answers.has(question)) return null;
    // A home that is down, or runs an older version, gives no answer.
    const likely = this.#likelyShortage(message);
    return this.#requests
      .ask(peer.name, service, Buffer.from(question), timeoutMs)
      .then(body => JSON.parse(textOf(body)) as Shortage | null)
      .catch(() => likely)
      .then(answer => {
        this.#answers.set(question, answer);
        this.#table.context.clock.defer(() => this.#answers.delete(question));
      });
  }

  /** The other home that keeps the topic, if the message's account there or its tenant is full. */
  #fullPeer(message: Message): Peer | undefined {
    const peer = this.#table.retainingPeer(message.topic);
    if (peer === undefined || message.payloadSize === 0) return undefined;
    const { retained } = this.#table.context;
    return peer.fullAccounts.includes(message.account) || retained.fullTenant(message)
      ? peer
      : undefined;
  }

  /** The other home has the same limits as this one, and the lowest bound is reached first. */
  #likelyShortage(message: Message): Shortage {
    const { memory, limits, retained } = this.#table.context;
    // A will cannot wait for an answer. As for a lack of memory, the topic's home then decides.
    if (retained.fullTenant(message)) return message.isWill ? 'memory' : 'limit';
    const { size } = message;
    const allBytes = limits.retainedMessagesMax * (size + retainedItemBytes);
    return memory.poolBytes < Math.min(limits.retainedBytesMax, allBytes) ? 'memory' : 'limit';
  }
}

function questionOf({ topic, account, size }: Message): string {
  return JSON.stringify([topic, account, size] satisfies Question);
}
