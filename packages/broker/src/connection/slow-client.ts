/**
 * Cuts a client that has more waiting than it may and takes none of it. What it has not
 * acknowledged stays in its session.
 */
import { ReasonCode } from '@godwit/protocol';
import type { Outbox } from '../output/outbox.ts';
import type { ConnectionContext } from './connection-context.ts';
import { SilenceDeadline } from './silence-deadline.ts';

interface SlowConnection {
  readonly context: ConnectionContext;
  readonly outbox: Outbox;
  disconnect(reasonCode: number): void;
}

export class SlowClient extends SilenceDeadline {
  readonly #connection: SlowConnection;
  /** What it had taken when the time began. */
  #takenBytes: number;

  constructor(connection: SlowConnection) {
    super();
    this.#connection = connection;
    this.#takenBytes = 0;
  }

  /** The outbox is full: the time begins, unless it is running. */
  begin(): void {
    if (this.dueTick === 0) this.#wait();
  }

  end(): void {
    this.#connection.context.wheel.clear(this);
  }

  onDeadline(): void {
    const { outbox, context } = this.#connection;
    if (!outbox.isFull || this.extendDeadline(context.wheel)) return;
    if (outbox.takenBytes > this.#takenBytes) {
      this.#wait();
      return;
    }
    context.metrics.slowClientsDisconnected += 1;
    this.#connection.disconnect(ReasonCode.quotaExceeded);
  }

  #wait(): void {
    const { outbox, context } = this.#connection;
    this.#takenBytes = outbox.takenBytes;
    this.allowSilenceMs(context.wheel, context.limits.slowClientTimeoutMs);
  }
}
