/**
 * Protects the QoS 1 messages of shared groups (jobs) that go to another home's members without a
 * stored session. Only that home's memory would have them. So the sender keeps a copy until the
 * job is done, and gives it to another member if that home restarts or stays out of reach.
 */
import type { Message } from '../../message/message.ts';
import type { Peer } from '../peers/peer.ts';
import type { PeerTable } from '../peers/peer-table.ts';
import { noBytes, type Requests, UnknownServiceError } from '../peers/requests.ts';
import { readParcel } from '../wire/frames.ts';
import { doneService, type Job, type JobsState, stateService } from './job.ts';

const pollMs = 100;
/** Upper bound on the copies of one home. Each counts for `jobBytes` beside its message. */
const keptBytesMax = 256 * 1024 * 1024;
const jobBytes = 512;

/** The copies of the jobs that went to one peer. */
interface Copies {
  /** By number, oldest first. */
  readonly jobs: Map<number, Job>;
  /** The peer has confirmed the jobs up to this number. Later ones are still in its queue. */
  confirmedUpTo: number;
}

export class KeptJobs {
  readonly #table: PeerTable;
  readonly #requests: Requests;
  readonly #byPeer = new Map<Peer, Copies>();
  #keptBytes = 0;
  #lastNumber: number;

  constructor(table: PeerTable, requests: Requests) {
    this.#table = table;
    this.#requests = requests;
    // A peer may still have the numbers of this home's previous run.
    this.#lastNumber = Math.floor(table.context.clock.wallMs()) * 1000;
    requests.serve(doneService, async (body, from) => {
      const copies = this.#byPeer.get(table.peers.get(from)!);
      if (copies) for (const number of readParcel<number[]>(body)[0]) this.#forget(copies, number);
      return noBytes;
    });
  }

  *messages(): Generator<Message> {
    for (const { jobs } of this.#byPeer.values())
      for (const job of jobs.values()) yield job.message;
  }

  /** Keeps a copy of a job that goes to `peer`. @returns its number; undefined without room */
  keep(peer: Peer, message: Message, filter: string): number | undefined {
    if (this.#keptBytes + jobBytes + message.size > keptBytesMax) {
      this.#table.settings.onWarning('too many shared messages are unacknowledged to keep copies');
      return undefined;
    }
    const kept = message.kept();
    kept.willId = 0;
    this.#keptBytes += jobBytes + kept.size;
    this.#lastNumber += 1;
    const { jobs } = this.#byPeer.get(peer) ?? this.#watch(peer);
    jobs.set(this.#lastNumber, { message: kept, filter });
    return this.#lastNumber;
  }

  /** Gives the peer's jobs to other members, unless it is back within a lease. */
  onUnlinked(peer: Peer): void {
    const { timers, settings } = this.#table;
    const { linksLost } = peer.counters;
    timers.after(settings.leaseMs, () => {
      const copies = this.#byPeer.get(peer);
      if (copies === undefined || peer.link !== null || peer.counters.linksLost !== linksLost)
        return;
      for (const number of [...copies.jobs.keys()]) {
        if (number <= copies.confirmedUpTo) this.#reassign(copies, number);
      }
    });
  }

  #watch(peer: Peer): Copies {
    const copies: Copies = { jobs: new Map(), confirmedUpTo: 0 };
    const poll = async (): Promise<void> => {
      await this.#poll(peer, copies);
      const { size } = copies.jobs;
      if (size === 0) this.#byPeer.delete(peer);
      // Asking about very many jobs must not take a noticeable part of the time.
      else this.#table.timers.after(Math.max(pollMs, size / 100), () => void poll());
    };
    this.#byPeer.set(peer, copies);
    this.#table.timers.after(pollMs, () => void poll());
    return copies;
  }

  /** Finds the jobs that have ended without an acknowledgement, and those that a restart has lost. */
  async #poll(peer: Peer, copies: Copies): Promise<void> {
    const lastNumber = this.#lastNumber;
    if (copies.jobs.size === 0) return;
    await peer.queue.drained();
    copies.confirmedUpTo = lastNumber;
    const state = await this.#stateOf(peer);
    if (state === null) return;
    const open = new Set(state.open);
    for (const number of [...copies.jobs.keys()]) {
      if (number > lastNumber || open.has(number)) continue;
      if (state.first !== null && number >= state.first) this.#forget(copies, number);
      else this.#reassign(copies, number);
    }
  }

  /** Resolves with null if the peer does not answer now. */
  async #stateOf(peer: Peer): Promise<JobsState | null> {
    const { peers, settings } = this.#table;
    const unknown = { first: null, open: [] };
    if (peers.get(peer.name) !== peer) return unknown;
    try {
      const answer = await this.#requests.ask(peer.name, stateService, noBytes, settings.leaseMs);
      return readParcel<JobsState>(answer)[0];
    } catch (error) {
      // A home that lacks the service has restarted with an older version.
      return error instanceof UnknownServiceError ? unknown : null;
    }
  }

  #reassign(copies: Copies, number: number): void {
    const { router, clock } = this.#table.context;
    const { message, filter } = copies.jobs.get(number)!;
    this.#forget(copies, number);
    router.redeliver(message, filter, null, clock.wallMs());
  }

  #forget({ jobs }: Copies, number: number): void {
    const job = jobs.get(number);
    if (job !== undefined) this.#keptBytes -= jobBytes + job.message.size;
    jobs.delete(number);
  }
}
