/** Decides whether the log server of a machine that is set aside stays off. */
import { pauseSeconds } from './thresholds.ts';

/** The signs that the others need the log server, each with the seconds for which it may be harmless. */
const signs: readonly (readonly [(facts: PauseFacts) => boolean, number])[] = [
  [facts => !facts.areHomesWriting && !facts.haveOthersQuorum, pauseSeconds.withoutQuorum],
  [facts => !facts.areHomesWriting, pauseSeconds.withoutWrites],
  [facts => !facts.areHomesServing, pauseSeconds.withoutService],
];

export interface PauseFacts {
  /** This node is set aside for a cause that stops its log server. */
  readonly isHarmful: boolean;
  /** The reports of all nodes call for that decision, but it is not stored yet. */
  readonly isExpected: boolean;
  /** The log server of another machine answers this node in time. */
  readonly isConnected: boolean;
  /** This node has seen a new record of every home in the last two seconds. */
  readonly areHomesWriting: boolean;
  /** No home is recovering, or without a node. */
  readonly areHomesServing: boolean;
  /** Enough other log servers are running to form a quorum. */
  readonly haveOthersQuorum: boolean;
}

/**
 * Whether a log server harms the others during this fault, even if its logs are led elsewhere. One that
 * is cut off calls elections, which depose the leaders at each return. One whose disk has failed cannot
 * give up the logs that it leads, and needs a restart afterwards.
 */
export function stopsLogServer(fault: { readonly cause: string } | null | undefined): boolean {
  return fault?.cause === 'unsteady' || fault?.cause === 'disk-failed';
}

export class LogServerPause {
  /** For how long this node has seen each sign, not counting the time in which it was cut off. */
  #seconds: readonly number[] = signs.map(() => 0);
  /** The other machines have needed this log server, so it stays on until this machine returns. */
  #isNeeded = false;
  #earlySecondsLeft = 0;

  /** Call it once a second. @returns whether the log server should be off */
  update(facts: PauseFacts): boolean {
    const { isExpected, isConnected } = facts;
    const left = isExpected ? pauseSeconds.withoutDecision : this.#earlySecondsLeft - 1;
    this.#earlySecondsLeft = facts.isHarmful ? 0 : left;
    const isHarmful = facts.isHarmful || left > 0;
    this.#seconds = signs.map(([shows], at) =>
      isHarmful && shows(facts) ? this.#seconds[at] + Number(isConnected) : 0,
    );
    this.#isNeeded ||= signs.some(([, secondsMax], at) => this.#seconds[at] >= secondsMax);
    this.#isNeeded &&= isHarmful;
    return isHarmful && !this.#isNeeded;
  }
}
