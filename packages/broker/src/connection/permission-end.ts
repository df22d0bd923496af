/** Disconnects a client when its credentials, such as a token, expire. */
import { ReasonCode } from '@godwit/protocol';
import { Deadline } from '../time/timer-wheel.ts';
import type { ConnectionContext } from './connection-context.ts';

interface ExpiringConnection {
  readonly context: ConnectionContext;
  disconnect(reasonCode: number): void;
}

/** Caps the delay at a thousand years, because a token may contain any number. */
const delayMsMax = 1000 * 365 * 86_400_000;

export class PermissionEnd extends Deadline {
  readonly #connection: ExpiringConnection;

  constructor(connection: ExpiringConnection) {
    super();
    this.#connection = connection;
  }

  /** @param expiresAtMs wall time in milliseconds; a time that has passed is due with the next tick */
  set(expiresAtMs: number): void {
    const { clock, wheel } = this.#connection.context;
    const delayMs = expiresAtMs - clock.calendarMs();
    wheel.set(this, Math.min(Math.max(0, delayMs), delayMsMax));
  }

  onDeadline(): void {
    this.#connection.context.metrics.permissionsExpired += 1;
    this.#connection.disconnect(ReasonCode.maximumConnectTime);
  }
}
