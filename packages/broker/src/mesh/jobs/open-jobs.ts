/** Follows the jobs of which other homes keep a copy, and tells those homes when a job is done. */
import { OutboundState } from '@godwit/protocol';
import type { Message } from '../../message/message.ts';
import type { Receiver } from '../../routing/receiver.ts';
import type { Delivery } from '../../session/delivery.ts';
import { Session } from '../../session/session.ts';
import { settled } from '../peers/mesh-context.ts';
import type { PeerTable } from '../peers/peer-table.ts';
import type { Requests } from '../peers/requests.ts';
import { writeParcel } from '../wire/frames.ts';
import { doneService, type Job, type JobsState, stateService } from './job.ts';
import type { KeptJobs } from './kept-jobs.ts';

interface OpenJob extends Job {
  /** The home that keeps the copy, and the job's number there. */
  readonly from: string;
  readonly number: number;
}

export class OpenJobs {
  readonly #table: PeerTable;
  readonly #requests: Requests;
  readonly #kept: KeptJobs;
  /** A message is a job once for each group that it goes to. */
  readonly #byMessage = new Map<Message, OpenJob[]>();
  /** By sender: the first job since this home's start. */
  readonly #first = new Map<string, number>();
  /** The sessions that may have a job in flight. */
  readonly #workers = new Set<Session>();
  /** The jobs that were acknowledged in this turn. */
  readonly #done: OpenJob[] = [];
  #isSweepDue = false;

  constructor(table: PeerTable, requests: Requests, kept: KeptJobs) {
    this.#table = table;
    this.#requests = requests;
    this.#kept = kept;
    requests.serve(stateService, async (_, from) => writeParcel(await this.#stateFor(from)));
  }

  /**
   * Notes a job. It is open while this home holds `job.message`, which must be a lasting copy.
   * @param chosen the member that the sender has chosen, if it still exists
   */
  add(job: OpenJob, chosen: Receiver | undefined): void {
    this.#byMessage.set(job.message, [...(this.#byMessage.get(job.message) ?? []), job]);
    if (!this.#first.has(job.from)) this.#first.set(job.from, job.number);
    this.#noteWorker(chosen);
    this.#sweepLater();
  }

  /** A member without a stored session has acknowledged a message. */
  acknowledged(message: Message, groupFilter: string): void {
    const jobs = this.#byMessage.get(message);
    const at = jobs?.findIndex(({ filter }) => filter === groupFilter) ?? -1;
    if (jobs === undefined || at < 0) return;
    if (this.#done.length === 0) this.#table.context.flusher.add(this);
    this.#done.push(...jobs.splice(at, 1));
    if (jobs.length === 0) this.#byMessage.delete(message);
  }

  /** Reports the acknowledged jobs. A sender that misses the report learns of them by asking. */
  flush(): void {
    const { leaseMs } = this.#table.settings;
    for (const [home, jobs] of Map.groupBy(this.#done.splice(0), ({ from }) => from)) {
      const numbers = writeParcel(jobs.map(({ number }) => number));
      this.#requests.ask(home, doneService, numbers, leaseMs).catch(() => {});
    }
  }

  async #stateFor(home: string): Promise<JobsState> {
    const { durability } = this.#table.context;
    this.#sweep();
    const jobs = [...this.#byMessage.values()].flat().filter(({ from }) => from === home);
    const state = { first: this.#first.get(home) ?? null, open: jobs.map(({ number }) => number) };
    // A job that has gone on to a stored session is safe only once its entry is durable.
    if (durability?.acceptor.isPending) await settled(durability);
    return state;
  }

  /** Frees ended jobs also while their sender does not ask. */
  #sweepLater(): void {
    if (this.#isSweepDue) return;
    this.#isSweepDue = true;
    this.#table.timers.after(this.#table.settings.leaseMs, () => {
      this.#isSweepDue = false;
      this.#sweep();
      if (this.#byMessage.size > 0) this.#sweepLater();
    });
  }

  /** Forgets the jobs that are neither queued, nor in flight, nor kept for a third home. */
  #sweep(): void {
    const held = new Set([...this.#inFlight(), ...this.#kept.messages()]);
    for (const message of this.#byMessage.keys()) {
      if (message.holders === 0 && !held.has(message)) this.#byMessage.delete(message);
    }
  }

  #noteWorker(receiver: Receiver | undefined): void {
    if (receiver instanceof Session && !receiver.isDurable) this.#workers.add(receiver);
  }

  /** The messages that members without a stored session have not acknowledged. */
  #inFlight(): Message[] {
    const { groups } = this.#table.context.router;
    const jobs = [...this.#byMessage.values()].flat();
    // A job may have gone on to any member of its group.
    for (const filter of new Set(jobs.map(job => job.filter))) {
      for (const { receiver } of groups.get(filter)?.members ?? []) this.#noteWorker(receiver);
    }
    const messages: Message[] = [];
    for (const worker of this.#workers) {
      if (worker.load === 0) this.#workers.delete(worker);
      if (worker.inflightMessages === 0) continue;
      worker.outbound.inOrder((_, state, kept) => {
        if (kept && state === OutboundState.awaitingPuback)
          messages.push((kept as Delivery).message);
      });
    }
    return messages;
  }
}
