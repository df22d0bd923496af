/** One subscription to a work queue. It sends the worker its jobs, and the stream store their results. */
import {
  type AcknowledgementPacket,
  PacketType,
  ReasonCode,
  reasonCodeName,
  topicMatchesFilter,
  type UserProperty,
} from '@godwit/protocol';
import type { Message } from '../message/message.ts';
import type { Subscription } from '../routing/subscription.ts';
import { OfferOutcome } from '../session/outcome.ts';
import type { Session } from '../session/session.ts';
import { type Feed, neverAnswered } from '../session/session-feeds.ts';
import type { JobAttempt, Join, Offer, Result } from './store-port.ts';
import { viewOf, withProperties } from './stored-packet.ts';
import { jobSecondsMax, type QueueOptions, queueDefaults } from './stream-options.ts';
import type { LinkedWorker, WorkerLink } from './worker-link.ts';

const tooLarge = { failure: "the job exceeds the worker's Maximum Packet Size" };
/** Upper bound on the characters that are kept of a worker's Reason String. */
const reasonLengthMax = 1000;
/** The reason codes with which a worker or the broker ends a connection on purpose. */
const orderlyEnds: readonly (number | undefined)[] = [
  ReasonCode.normalDisconnection,
  ReasonCode.serverShuttingDown,
  ReasonCode.serverBusy,
  ReasonCode.useAnotherServer,
  ReasonCode.serverMoved,
];

/** What a subscription's record keeps of its feed. */
export interface QueueState {
  /** The jobs that the worker runs at once, if it has said so. */
  readonly concurrency?: number | undefined;
}

/** Whether the worker may take one job; null until the hook has answered. */
interface Question {
  readonly offer: Offer;
  answer: boolean | null;
}

export interface QueueFeedHost {
  readonly link: WorkerLink;
  /** The definitions have changed, and the clients' permissions are not all checked yet. */
  readonly isChanging: boolean;
  /** Undefined if there is no such queue. */
  queueOf(name: string): QueueOptions | undefined;
}

export class QueueFeed implements Feed, LinkedWorker {
  readonly bringsJobs = true;
  #state: QueueState;
  /** The window that the stream store knows. */
  #toldWindow = 0;
  readonly #host: QueueFeedHost;
  readonly #queue: string;
  readonly #subscription: Subscription<Session>;
  /** The worker's number while its client is connected; else 0. */
  #worker = 0;
  /** Jobs that wait for room in the session's window. */
  #unsent: Offer[] = [];
  /** Unanswered jobs. A stored session sends them again, so they outlast a connection. */
  readonly #sent = new Set<JobAttempt>();
  /** For how many seconds the same unanswered jobs have filled the session's window. */
  #fullSeconds = 0;
  #question: Question | null = null;
  #waitsForSuback = false;
  /** The subscription has ended. The worker gets no more jobs, but may answer those that it has. */
  #isClosed = false;

  constructor(
    host: QueueFeedHost,
    queue: string,
    subscription: Subscription<Session>,
    state: QueueState,
  ) {
    this.#state = state;
    this.#host = host;
    this.#queue = queue;
    this.#subscription = subscription;
  }

  get state(): string {
    return JSON.stringify(this.#state);
  }

  get newestState(): string {
    return this.state;
  }

  get permissionFilters(): readonly string[] {
    const filter = this.#host.queueOf(this.#queue)?.filter;
    return [`$queue/${this.#queue}`, ...(filter === undefined ? [] : [filter])];
  }

  /** Pauses until {@link begin}. */
  subscribed(state: QueueState): void {
    this.#state = state;
    this.#toldWindow = -1;
    this.#waitsForSuback = true;
  }

  begin(): void {
    this.#waitsForSuback = false;
    this.#subscription.receiver.pace?.lift();
    this.#subscription.receiver.pump();
  }

  joining(): Join {
    this.#unsent = [];
    return this.#join();
  }

  pinged(): void {
    if (this.#worker === 0 || this.#sent.size === 0 || this.#state.concurrency === undefined)
      return;
    this.#host.link.tell({ ...this.#join(), isAlive: true });
  }

  offered(offer: Offer): void {
    if (this.#isClosed) this.#answer(offer, 'returned');
    else this.#unsent.push(offer);
    this.#subscription.receiver.pump();
  }

  tick(): void {
    this.#disconnectIfStuck();
    // Jobs that found no room on the disk are tried again.
    if (this.#unsent.length > 0 || this.#window !== this.#toldWindow)
      this.#subscription.receiver.pump();
  }

  advance(): void {
    if (this.#waitsForSuback || this.#isClosed) return;
    const { link } = this.#host;
    if (this.#worker === 0) {
      if (this.#subscription.isSuspended) return;
      this.#worker = link.add(this);
      link.tell(this.joining());
    } else if (this.#window !== this.#toldWindow) link.tell(this.#join());
    // The worker has joined first, because only those that have joined are retried.
    if (this.#host.isChanging) return;
    if (this.#toldWindow === 0) {
      for (const offer of this.#unsent.splice(0)) this.#answer(offer, 'returned');
    }
    const { receiver: session, qos } = this.#subscription;
    while (this.#unsent.length > 0 && session.feeds!.takes(qos)) {
      const unsent = this.#unsent;
      if (!this.#send(unsent[0])) return;
      unsent.shift();
    }
  }

  detach(reasonCode?: number): void {
    const { link } = this.#host;
    if (link.workers.delete(this.#worker)) {
      const sent = Array.from(this.#sent, ({ number }) => number);
      const isOrderly = this.#isClosed || orderlyEnds.includes(reasonCode);
      const hasOtherJobs = this.#subscription.receiver.feeds!.unansweredJobs > sent.length;
      link.tell({ kind: 'leave', worker: this.#worker, sent, isOrderly, hasOtherJobs });
    }
    this.#worker = 0;
    this.#unsent = [];
    this.#waitsForSuback = false;
    if (this.#isClosed) this.#subscription.receiver.feeds!.forget(this);
  }

  close(): void {
    this.#isClosed = true;
    if (this.#worker === 0 || this.#sent.size === 0) this.detach();
    else {
      const unsent = this.#unsent;
      this.#host.link.tell(this.joining());
      for (const offer of unsent) this.#answer(offer, 'returned');
    }
  }

  /** Upper bound on the worker's unanswered jobs. A stored subscription may predate `qos0Workers`. */
  get #window(): number {
    const { receiver: session, qos, isSuspended } = this.#subscription;
    const isRefused = qos === 0 && this.#host.queueOf(this.#queue)?.qos0Workers !== 'allow';
    if (this.#isClosed || isRefused || isSuspended) return 0;
    return Math.min(session.inflightMax, this.#state.concurrency ?? session.inflightMax);
  }

  /** How long the worker may keep a job; infinite if the queue is gone. */
  get #jobSecondsMax(): number {
    const options = this.#host.queueOf(this.#queue);
    if (options === undefined) return Number.POSITIVE_INFINITY;
    return jobSecondsMax(options, this.#state.concurrency !== undefined);
  }

  /** How long the worker may still be busy with a job. Its success counts even after a timeout. */
  get #lateAnswerSeconds(): number {
    if (this.#state.concurrency !== undefined) return this.#jobSecondsMax;
    const { workSecondsMax = queueDefaults.workSecondsMax } = this.#host.queueOf(this.#queue) ?? {};
    return Math.max(this.#jobSecondsMax, workSecondsMax);
  }

  /**
   * MQTT cannot take a message back, so only a new session frees a window that is full of timed-out
   * jobs. A lasting session would get the same jobs again.
   */
  #disconnectIfStuck(): void {
    const { inflightMax, expirySeconds, outlet } = this.#subscription.receiver;
    const isFull = this.#sent.size >= inflightMax && expirySeconds === 0;
    this.#fullSeconds = isFull ? this.#fullSeconds + 1 : 0;
    if (!isFull || this.#fullSeconds <= 2 * this.#lateAnswerSeconds) return;
    outlet?.explainEnd?.('unanswered_jobs', `the queue ${this.#queue}`);
    outlet?.disconnect(ReasonCode.serverBusy);
  }

  #join(): Join {
    this.#toldWindow = this.#window;
    return {
      kind: 'join',
      worker: this.#worker,
      queue: this.#queue,
      window: this.#toldWindow,
      receiveMax: this.#subscription.receiver.inflightMax,
      load: this.#sent.size,
      isConcurrent: this.#state.concurrency !== undefined,
      isQos0: this.#subscription.qos === 0,
    };
  }

  /** @returns false if the job has to wait for room in the session's queue or on the disk */
  #send(offer: Offer): boolean {
    const { packet, expirySeconds, worker, queueId, number } = offer;
    // The packet is not kept while the worker has the job.
    const attempt = { worker, queueId, number, attempt: offer.attempt };
    const subscription = this.#subscription;
    const { receiver: session, qos, identifiers } = subscription;
    const added: UserProperty[] = [['attempt', `${attempt.attempt}`]];
    if (this.#state.concurrency !== undefined)
      added.unshift(['work-seconds', `${this.#jobSecondsMax}`], ['job-id', `${queueId}:${number}`]);
    const message = withProperties(viewOf(packet), added, expirySeconds);
    const mayTake = this.#mayTake(offer, message.topic);
    if (mayTake === null || !session.context.large.admits(session, message)) return false;
    let outcome = mayTake ? this.#obstacle(message) : OfferOutcome.unauthorized;
    if (outcome === OfferOutcome.accepted) {
      const onAnswer = (code: number, properties?: AcknowledgementPacket['properties']): void =>
        this.#answer(attempt, resultOf(code, properties));
      // The job counts as sent first, because sending can end the connection.
      this.#sent.add(attempt);
      outcome =
        qos === 0
          ? session.takeFed(message, 0, false, subscription)
          : session.feeds!.sendJob(message, identifiers, onAnswer);
    }
    if (outcome === OfferOutcome.unauthorized) this.#answer(attempt, 'withheld');
    else if (outcome === OfferOutcome.tooLarge) this.#answer(attempt, tooLarge);
    else if (outcome !== OfferOutcome.accepted) {
      this.#sent.delete(attempt);
      return false;
    } else if (qos === 0) this.#answer(attempt, 'done');
    return true;
  }

  /**
   * The worker was authorized for the queue's present filter. A job from the time of another
   * filter needs a permission of its own.
   * @returns null while the answer is pending
   */
  #mayTake(offer: Offer, topic: string): boolean | null {
    const filter = this.#host.queueOf(this.#queue)?.filter;
    if (filter !== undefined && topicMatchesFilter(topic, filter)) return true;
    if (this.#question?.offer === offer) return this.#question.answer;
    const { receiver: session, qos } = this.#subscription;
    const question: Question = { offer, answer: null };
    this.#question = question;
    void session.outlet!.maySubscribe!(topic, qos).then(answer => {
      question.answer = answer;
      session.pump();
    });
    return null;
  }

  /** A stored session would find these out only later, and drop the job without a word. */
  #obstacle(message: Message): OfferOutcome {
    const { receiver: session, identifiers, qos } = this.#subscription;
    if (!session.mayReceive(message)) return OfferOutcome.unauthorized;
    if (session.outlet!.fits?.(message, qos, identifiers) === false) return OfferOutcome.tooLarge;
    const mustWait = session.queue.length > 0 && !session.hasRoomFor(message.size);
    return mustWait ? OfferOutcome.queueFull : OfferOutcome.accepted;
  }

  #answer(attempt: JobAttempt, result: Result): void {
    const { queueId, number } = attempt;
    this.#sent.delete(attempt);
    this.#fullSeconds = 0;
    // The present worker took over the slots of the jobs that an earlier connection left.
    this.#host.link.tell({
      kind: 'answer',
      worker: this.#worker,
      queue: this.#queue,
      queueId,
      number,
      attempt: attempt.attempt,
      result,
    });
    if (this.#isClosed && this.#sent.size === 0) this.detach();
  }
}

function resultOf(reasonCode: number, properties: AcknowledgementPacket['properties']): Result {
  if (reasonCode === neverAnswered) return { failure: "the worker's session dropped the job" };
  if (reasonCode < 0x80) return 'done';
  const { reasonString, userProperties = [] } = properties ?? {};
  const verdict = userProperties.find(([name]) => name === 'job')?.[1];
  if (verdict === 'returned') return 'returned';
  const reason =
    reasonString?.slice(0, reasonLengthMax).toWellFormed() ||
    reasonCodeName(reasonCode, PacketType.puback);
  return { failure: `refused by the worker: ${reason}`, isFinal: verdict === 'bad' };
}
