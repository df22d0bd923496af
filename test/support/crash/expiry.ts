/**
 * Checks expiry across a crash: expired sessions and messages must be gone, and the others must
 * survive.
 */
import { endless, Peer } from './peer.ts';
import { type Strand, type StrandContext, waitFor } from './strand.ts';

/** A session that was left, or a message that was acknowledged, and when it is looked for. */
interface Trial {
  readonly peer: Peer;
  /** True if the trial tests message expiry, false for session expiry. */
  readonly isMessage: boolean;
  readonly expiryMs: number;
  /** Earliest and latest moment at which the expiry interval may have started. */
  sinceMs: number;
  untilMs: number;
  lookMs: number;
  /** When the message with an expiry was acknowledged; 0 without one. */
  messageSentMs: number;
  messageMs: number;
  came: number | null;
}

const trialsMax = 12;
const tickMs = 60;
const slackMs = 1_200;
/** Marks wait up to 100 ms for a batch. The rest is slack for a busy machine. */
const writtenMs = 500;
const sessionSeconds = [2, 3] as const;
const messageSeconds = 2;
const lookWithinMs = 4_500;
const patienceMs = 10_000;

export class ExpiryStrand implements Strand {
  readonly #context: StrandContext;
  readonly #publisher: Peer;
  #trials: Trial[] = [];
  #made = 0;
  #port = 0;
  #run = 0;
  #isSettling = false;
  /** When the present run began its orderly stop; 0 if it has not. */
  #stoppingMs = 0;

  constructor(context: StrandContext) {
    const { clock, faults } = context;
    this.#context = context;
    const clientId = 'expiring';
    this.#publisher = new Peer({ clientId, version: 5, expirySeconds: endless, clock, faults });
    this.#publisher.subscribe('own/expiring', 1, () => {});
  }

  up(port: number): void {
    this.#port = port;
    this.#stoppingMs = 0;
    this.#run += 1;
    void this.#publisher.connect(port);
    this.#tick(this.#run);
  }

  stopping(): void {
    this.#stoppingMs = this.#context.clock.monotonicMs();
  }

  down(): void {
    this.#run += 1;
    const nowMs = this.#context.clock.monotonicMs();
    // For connected clients, the expiry interval starts at the restart at the latest.
    for (const { peer } of this.#trials) if (peer.isOnline) peer.cut();
    for (const trial of this.#trials) {
      // An orderly stop ends the connections first, and the process may end much later.
      trial.sinceMs ||= this.#stoppingMs || nowMs;
      // The disconnect, or the expiry that the last restart began, may not be on the disk yet.
      if (nowMs - trial.untilMs < writtenMs) trial.untilMs = 0;
    }
  }

  async settle(): Promise<void> {
    this.#isSettling = true;
    await waitFor(
      this.#context.clock,
      () => this.#trials.length === 0,
      patienceMs,
      () => this.#trials.length,
    );
    this.#isSettling = false;
    this.#run += 1;
    this.#trials = [];
  }

  close(): void {
    this.#run += 1;
    this.#publisher.cut();
    for (const { peer } of this.#trials) peer.cut();
  }

  #tick(run: number): void {
    if (run !== this.#run) return;
    const { clock } = this.#context;
    const nowMs = clock.monotonicMs();
    for (const trial of this.#trials) {
      // The broker is back, so the interval of previously connected clients has started.
      if (trial.sinceMs !== 0) trial.untilMs ||= nowMs;
    }
    const due = this.#trials.find(({ lookMs, untilMs }) => untilMs !== 0 && lookMs < nowMs);
    if (due !== undefined) {
      this.#trials = this.#trials.filter(trial => trial !== due);
      void this.#look(due, run);
    } else if (!this.#isSettling && this.#trials.length < trialsMax && this.#publisher.isOnline)
      void this.#begin(run);
    clock.after(tickMs, () => this.#tick(run));
  }

  /** A session that gets a message with an expiry, and then is left, or lives until a crash. */
  async #begin(run: number): Promise<void> {
    const { clock, random, faults } = this.#context;
    this.#made += 1;
    const topic = `x/${this.#made}`;
    const isMessage = random.chance(0.5);
    const seconds = isMessage ? endless : random.int(...sessionSeconds);
    const trial: Trial = {
      peer: new Peer({
        ...{ clientId: `trial-${this.#made}`, version: 5, expirySeconds: seconds, clock, faults },
        onMessage: ({ messageExpiryInterval }) => {
          trial.came = messageExpiryInterval ?? -1;
        },
      }),
      isMessage,
      expiryMs: (isMessage ? messageSeconds : seconds) * 1000,
      ...{ sinceMs: 0, untilMs: 0, messageSentMs: 0, messageMs: 0, came: null },
      lookMs: clock.monotonicMs() + random.int(500, lookWithinMs),
    };
    if ((await trial.peer.connect(this.#port)) === null) return;
    trial.peer.subscribe(topic, 1, () => {
      if (run !== this.#run) return;
      this.#trials.push(trial);
      if (!isMessage && random.chance(0.5)) return;
      trial.peer.leave();
      trial.sinceMs = clock.monotonicMs();
      trial.untilMs = trial.sinceMs + 100;
      if (!isMessage) return;
      this.#publisher.publish({
        ...{ topic, payload: Buffer.from('x'), qos: 1 },
        properties: { messageExpiryInterval: messageSeconds },
        onSent: () => {
          trial.messageSentMs ||= clock.monotonicMs();
        },
        onAcknowledged: () => {
          trial.messageMs = clock.monotonicMs();
        },
      });
    });
  }

  async #look(trial: Trial, run: number): Promise<void> {
    const { clock, faults } = this.#context;
    const { peer, isMessage, expiryMs, sinceMs, untilMs, messageSentMs, messageMs } = trial;
    // The broker decides at some moment in between, which may be long where the disk is slow.
    const askedMs = clock.monotonicMs();
    const isPresent = await peer.connect(this.#port, { cleanStart: false });
    const nowMs = clock.monotonicMs();
    if (isPresent === null || run !== this.#run) {
      peer.cut();
      return;
    }
    const say = (kind: string): void => {
      const { clientId, expirySeconds } = peer.options;
      const age = `${askedMs - untilMs} to ${nowMs - sinceMs} ms after its end`;
      const message = `message ${nowMs - messageMs} to ${nowMs - messageSentMs} ms old`;
      faults.add(kind, `${clientId}, session expiry ${expirySeconds} s, ${age}, ${message}`);
    };
    if (isMessage && messageMs === 0) {
      // It may still be on its way to the broker.
      peer.cut();
      return;
    }
    if (!isMessage) {
      if (isPresent && askedMs - untilMs > expiryMs + slackMs) say('session outlives its expiry');
      if (!isPresent && nowMs - sinceMs < expiryMs - slackMs) say('session expired too soon');
    } else {
      // After a round trip, the client's queued messages have arrived.
      let isAnswered = false;
      peer.subscribe(`own/${peer.options.clientId}`, 1, () => {
        isAnswered = true;
      });
      await waitFor(clock, () => isAnswered || run !== this.#run, patienceMs);
      if (isAnswered) {
        const isLate = askedMs - messageMs > expiryMs + slackMs;
        const isEarly = nowMs - messageSentMs < expiryMs - slackMs;
        if (trial.came !== null && isLate) say('message outlives its expiry');
        if (trial.came === null && isEarly) say('message expired too soon');
        const most = (expiryMs - (askedMs - messageMs) + slackMs) / 1000;
        if (trial.came !== null && trial.came > most) say('message expiry starts again');
      }
    }
    peer.cut();
  }
}
