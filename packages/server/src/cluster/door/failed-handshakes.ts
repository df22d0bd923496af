/**
 * Brings the failed handshakes of all doors into one refusal list. Each node repeats its latest
 * failures in its reports, and the node of the first home records those that are new to it.
 */

import type { RefusalLog } from '@godwit/broker';
import { BoundedMap } from '@godwit/runtime/internal';
import { type FailedHandshake, type NodeReport, nodesMax } from '../membership/peers.ts';

/** Upper bound on the failures in one report. Further ones are recorded without an address. */
const reportedMax = 16;
const detailLengthMax = 240;

export class FailedHandshakes {
  /** This node's latest failures, oldest first. */
  readonly latest: FailedHandshake[] = [];
  /** For each process, the number of the last failure that this node has seen. */
  readonly #seen = new BoundedMap<string, number>(2 * nodesMax);

  add(address: string, detail: string): void {
    const number = (this.latest.at(-1)?.number ?? 0) + 1;
    this.latest.push({ number, address, detail: detail.slice(0, detailLengthMax) });
    if (this.latest.length > reportedMax) this.latest.shift();
  }

  /** @param refusals the list of the first home; undefined if that runs on another node */
  collect(reports: readonly NodeReport[], refusals: RefusalLog | undefined): void {
    for (const { node, instance, failedHandshakes = [] } of reports) {
      let seen = this.#seen.get(instance) ?? 0;
      for (const { number, address, detail } of failedHandshakes) {
        if (number <= seen) continue;
        const missed = number - seen - 1;
        if (missed > 0) refusals?.add('connect', 'handshake', { clientId: '' }, '', missed);
        refusals?.failedHandshake(address, `node ${node}, ${detail}`);
        seen = number;
      }
      this.#seen.set(instance, seen);
    }
  }
}
