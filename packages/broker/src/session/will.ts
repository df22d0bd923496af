/** Will messages: kept while a client is connected, published when it goes without a goodbye. */
import type { Will } from '@godwit/protocol';
import type { AccessHooks, ClientInfo } from '../hooks/hooks.ts';
import { Deadline } from '../time/timer-wheel.ts';
import type { Session } from './session.ts';
import { accountName } from './session-owner.ts';

/** The will of one session; its deadline is the end of the Will Delay Interval. */
export class PendingWill extends Deadline {
  readonly will: Will;
  readonly client: ClientInfo;
  /** Who has allowed it, to be asked again; null where that is not known. */
  readonly access: AccessHooks | null;
  /** Names the will on disk; 0 while it has no record. */
  id: number;
  /** The account from the record of a restored will; otherwise null. */
  storedAccount: string | null;
  readonly #session: Session;
  readonly #publish: (will: PendingWill) => void;

  constructor(
    session: Session,
    will: Will,
    client: ClientInfo,
    publish: (will: PendingWill) => void,
    access: AccessHooks | null = null,
  ) {
    super();
    this.will = will;
    this.client = client;
    this.access = access;
    this.id = 0;
    this.storedAccount = null;
    this.#session = session;
    this.#publish = publish;
  }

  /** Seconds between the end of the connection and the will, unless the session ends before. */
  get delaySeconds(): number {
    return this.will.properties?.willDelayInterval ?? 0;
  }

  /** For whom it counts should it be retained. */
  get account(): string {
    return this.storedAccount ?? accountName(this.#session, this.client);
  }

  /** Puts the will on record, so that it is published even if the broker is gone by then. */
  record(dueAtMs: number): void {
    const { clientId, durable, context } = this.#session;
    if (context.durability === null) return;
    const { wills } = context.durability;
    if (this.id === 0) this.id = wills.add(clientId);
    const origin = { id: this.id, session: durable?.number ?? 0, account: this.account };
    wills.put({ clientId, dueAtMs, will: this.will, origin });
  }

  /** The connection is over: publishes the message after a while, unless the client is back. */
  publishIn(delayMs: number): void {
    const { wheel, clock } = this.#session.context;
    wheel.set(this, delayMs);
    this.record(clock.wallMs() + delayMs);
  }

  /** The message shall not be published. */
  discard(): void {
    this.#drop();
    this.#session.context.durability?.wills.remove(this.id);
  }

  /** Publishes the message; the session has no will from then on. [MQTT-3.1.2-10] */
  publish(): void {
    this.#drop();
    this.#publish(this);
  }

  onDeadline(): void {
    this.publish();
  }

  #drop(): void {
    this.#session.context.wheel.clear(this);
    if (this.#session.will === this) this.#session.will = null;
  }
}
