/** Decides whether the log server of a machine that is set aside stays off. */

/** The homes may be silent for an election and a takeover. */
const silentSecondsMax = 15;
/** After an absence, a node needs some seconds to reach all log servers again. */
const shortSecondsMax = 5;

export interface PauseFacts {
  /** This node is set aside for a cause that stops its log server. */
  readonly isHarmful: boolean;
  /** The log server of another machine answers this node in time. */
  readonly isConnected: boolean;
  /** Each home has just stored its record. */
  readonly areHomesWriting: boolean;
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
  /** For how long this node has seen the homes silent, and the others short of a quorum. */
  #seconds = { silent: 0, short: 0 };
  /** Without a quorum nobody can store that the machine is needed, so the node must notice that itself. */
  #isNeeded = false;

  /** Call it once a second. @returns whether the log server should be off */
  update({ isHarmful, isConnected, areHomesWriting, haveOthersQuorum }: PauseFacts): boolean {
    const { silent, short } = this.#seconds;
    if (!isHarmful || areHomesWriting) this.#seconds = { silent: 0, short: 0 };
    else if (isConnected)
      this.#seconds = { silent: silent + 1, short: haveOthersQuorum ? 0 : short + 1 };
    this.#isNeeded ||=
      this.#seconds.silent >= silentSecondsMax || this.#seconds.short >= shortSecondsMax;
    this.#isNeeded &&= isHarmful;
    return isHarmful && !this.#isNeeded;
  }
}
