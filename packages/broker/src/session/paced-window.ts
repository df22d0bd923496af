/**
 * How many QoS 1 and 2 messages may be in flight to a client.
 *
 * The answer to a ping waits behind them, and client libraries end a connection whose ping goes
 * unanswered. So unless somebody has chosen a window, it holds only as many messages as the client
 * has acknowledged within a quarter of its Keep Alive. The others wait in the queue.
 */
import type { SessionFeeds } from './session-feeds.ts';
import type { QueueOwner } from './session-queue.ts';
import { storedInflightMax } from './session-store.ts';

/** The least window. It is Mosquitto's default, which slow clients are known to cope with. */
const pacedInflightMin = 20;

/** The Receive Maximum that applies if the property is absent. */
export const receiveMaximumDefault = 65_535;

/** A client may be silent for one and a half Keep Alives, so two such periods are a quarter of one. */
const periodsPerSilence = 12;

interface WindowOwner extends QueueOwner {
  inflightMax: number;
  pace: Pace | null;
  readonly isDurable: boolean;
  readonly feeds: SessionFeeds | null;
}

/** Counts a client's acknowledgements in the present and the previous period. */
export class Pace {
  /** The window never grows beyond this. */
  readonly ceiling: number;
  readonly #periodTicks: number;
  #periodEndTick = 0;
  #inThisPeriod = 0;
  #inLastPeriod = 0;

  constructor(ceiling: number, silenceTicks: number) {
    this.ceiling = ceiling;
    this.#periodTicks = Math.max(1, Math.floor(silenceTicks / periodsPerSilence));
  }

  /** Counts an acknowledgement. @returns the new window */
  acknowledged(tick: number): number {
    if (tick >= this.#periodEndTick) {
      const isNext = tick < this.#periodEndTick + this.#periodTicks;
      this.#inLastPeriod = isNext ? this.#inThisPeriod : 0;
      this.#inThisPeriod = 0;
      this.#periodEndTick = (isNext ? this.#periodEndTick : tick) + this.#periodTicks;
    }
    this.#inThisPeriod += 1;
    const acknowledged = this.#inLastPeriod + this.#inThisPeriod;
    return Math.min(this.ceiling, Math.max(pacedInflightMin, acknowledged));
  }
}

/** Sets `inflightMax` and `pace` for the session's new outlet. */
export function openWindow(
  session: WindowOwner,
  receiveMaximum: number = receiveMaximumDefault,
): void {
  const { limits, chosenBounds } = session.context;
  const own = session.ownLimits?.limits;
  const silenceTicks = session.outlet!.allowedTicks ?? 0;
  const ceiling = Math.min(
    receiveMaximum,
    limits.inflightMax,
    own?.inflightMax ?? limits.inflightMax,
    session.isDurable ? storedInflightMax : limits.inflightMax,
  );
  const isChosen =
    receiveMaximum < receiveMaximumDefault ||
    (own?.inflightMax ?? chosenBounds.inflightMax) !== undefined ||
    session.feeds?.takesJobs === true;
  // A shorter queue would lose a burst that the whole window takes.
  const isQueueShort = (own?.queueMessagesMax ?? limits.queueMessagesMax) < ceiling;
  const isPaced = silenceTicks > 0 && !isChosen && !isQueueShort;
  session.pace = isPaced ? new Pace(ceiling, silenceTicks) : null;
  session.inflightMax = isPaced ? pacedInflightMin : ceiling;
}

/** Call this when the client has finished a message. */
export function followPace(session: WindowOwner): void {
  const { pace, context } = session;
  if (pace !== null) resize(session, pace.acknowledged(context.wheel.awakeTick));
}

/** Opens the whole window for the rest of the connection. */
export function endPace(session: WindowOwner): void {
  if (session.pace !== null) resize(session, session.pace.ceiling);
  session.pace = null;
}

function resize(session: WindowOwner, inflightMax: number): void {
  session.outbound.widen(inflightMax - session.inflightMax);
  session.inflightMax = inflightMax;
}
