/**
 * How many QoS 1 and 2 messages may be in flight to a client.
 *
 * The answer to a ping waits behind them, and client libraries end a connection whose ping goes
 * unanswered. So unless somebody has chosen a window, it holds only as many messages as the client
 * has acknowledged within a quarter of its Keep Alive. The others wait in the queue.
 */
import { Deadline } from '../time/timer-wheel.ts';
import type { SessionFeeds } from './session-feeds.ts';
import type { QueueOwner } from './session-queue.ts';
import { storedInflightMax } from './session-store.ts';

/** The least window. It is Mosquitto's default, which slow clients are known to cope with. */
const pacedInflightMin = 20;

/** The Receive Maximum that applies if the property is absent. */
export const receiveMaximumDefault = 65_535;

/**
 * The window covers two periods, which together are a quarter of the Keep Alive. The silence that a
 * client is allowed is one and a half Keep Alives, and so twelve periods.
 */
const periodsPerSilence = 12;

interface WindowOwner extends QueueOwner {
  inflightMax: number;
  pace: WindowPace | null;
  readonly isDurable: boolean;
  readonly feeds: SessionFeeds | null;
}

/**
 * Counts a client's acknowledgements in the present and the previous period, and gives its window that
 * size. It has a deadline only while the window is above its least size.
 */
export class WindowPace extends Deadline {
  readonly #session: WindowOwner;
  /** The window never grows beyond this. */
  readonly #ceiling: number;
  readonly #periodTicks: number;
  #periodEndTick = 0;
  #inThisPeriod = 0;
  #inLastPeriod = 0;

  constructor(session: WindowOwner, ceiling: number, silenceTicks: number) {
    super();
    this.#session = session;
    this.#ceiling = ceiling;
    this.#periodTicks = Math.max(1, Math.floor(silenceTicks / periodsPerSilence));
  }

  /** Call this when the client has finished a message. */
  acknowledged(): void {
    this.#follow(1);
  }

  /** An idle client's window shrinks too, because its next messages may take longer than its last. */
  onDeadline(): void {
    this.#follow(0);
  }

  /** Opens the whole window for the rest of the connection. */
  lift(): void {
    this.#resize(this.#ceiling);
    this.end();
  }

  end(): void {
    this.#session.context.wheel.clear(this);
    this.#session.pace = null;
  }

  #follow(added: number): void {
    const { wheel } = this.#session.context;
    const tick = wheel.awakeTick;
    if (tick >= this.#periodEndTick) {
      const isNext = tick < this.#periodEndTick + this.#periodTicks;
      this.#inLastPeriod = isNext ? this.#inThisPeriod : 0;
      this.#inThisPeriod = 0;
      this.#periodEndTick = tick + this.#periodTicks;
    }
    this.#inThisPeriod += added;
    const count = this.#inLastPeriod + this.#inThisPeriod;
    this.#resize(Math.min(this.#ceiling, Math.max(pacedInflightMin, count)));
    if (count > pacedInflightMin && this.dueTick === 0)
      wheel.setTicks(this, this.#periodEndTick - tick);
  }

  #resize(inflightMax: number): void {
    const session = this.#session;
    session.outbound.widen(inflightMax - session.inflightMax);
    session.inflightMax = inflightMax;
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
  session.pace?.end();
  session.pace = isPaced ? new WindowPace(session, ceiling, silenceTicks) : null;
  session.inflightMax = isPaced ? pacedInflightMin : ceiling;
}
