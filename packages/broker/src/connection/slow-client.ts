/**
 * Disconnects a client whose outbox is full and who reads nothing. Unacknowledged messages stay in
 * its session. A client whose messages would end with its connection stays, unless the user has set
 * the timeout, because no time tells a frozen client from a slow one.
 */
import { ReasonCode } from '@godwit/protocol';
import type { Outbox } from '../output/outbox.ts';
import type { ConnectionContext } from './connection-context.ts';
import { SilenceDeadline } from './silence-deadline.ts';

interface SlowConnection {
  readonly context: ConnectionContext;
  readonly outbox: Outbox;
  readonly session: { readonly expirySeconds: number; readonly load: number } | null;
  explainEnd(cause: 'slow_client'): void;
  disconnect(reasonCode: number): void;
}

export class SlowClient extends SilenceDeadline {
  readonly #connection: SlowConnection;
  /** The outbox's `takenBytes` when the timeout started. */
  #takenBytes: number;

  constructor(connection: SlowConnection) {
    super();
    this.#connection = connection;
    this.#takenBytes = 0;
  }

  /** Starts the timeout unless it is already running. */
  begin(): void {
    if (this.dueTick === 0) this.#wait();
  }

  end(): void {
    this.#connection.context.wheel.clear(this);
  }

  onDeadline(): void {
    const { outbox, context, session } = this.#connection;
    if (!outbox.isFull || this.extendDeadline(context.wheel)) return;
    const wouldLose = session?.expirySeconds === 0 && session.load > 0;
    const isSpared = wouldLose && context.chosenBounds.slowClientTimeoutMs === undefined;
    if (isSpared || outbox.takenBytes > this.#takenBytes) {
      this.#wait();
      return;
    }
    context.metrics.slowClientsDisconnected += 1;
    this.#connection.explainEnd('slow_client');
    this.#connection.disconnect(ReasonCode.quotaExceeded);
  }

  #wait(): void {
    const { outbox, context } = this.#connection;
    this.#takenBytes = outbox.takenBytes;
    this.allowSilenceMs(context.wheel, context.limits.slowClientTimeoutMs);
  }
}
