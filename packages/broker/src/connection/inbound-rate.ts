/**
 * One client's rate limits for messages, bytes and subscribed filters. This class only counts; the
 * connection pauses or refuses.
 *
 * A client also takes from the rates of its tenant. If it leaves one of those in debt, it pauses
 * until that debt is repaid, whatever other clients add meanwhile. So the clients take turns, and
 * a client that publishes nothing is not paused.
 */
import type { DatelessClock } from '@godwit/runtime';
import type { Limits } from '../settings/limits.ts';
import type { SharedRate } from '../tenants/shared-rate.ts';
import type { Tenant } from '../tenants/tenant.ts';
import { bucketOf, type TokenBucket } from '../time/token-bucket.ts';

/** The ways to treat a client that exceeds its publish rate. */
export const publishRatePolicies = ['delay', 'refuse'] as const;
export type PublishRatePolicy = (typeof publishRatePolicies)[number];

/** The shortest pause. A shorter one is not worth its timer. */
const waitMsMin = 10;
/** The longest pause. A larger debt takes several pauses. */
const waitMsMax = 60_000;

const settingNames = [
  'publishMessagesPerSecond',
  'publishBytesPerSecond',
  'subscribesPerSecond',
  'rateBurstMs',
] as const;

export class InboundRate {
  /** Excess messages are refused. If false, reading is slowed down instead. */
  readonly refuses: boolean;
  /** The client has exceeded a rate, so reading must pause. */
  isOver: boolean;
  /** Whether the latest {@link fill} has demanded a pause for a rate of the client's tenant. */
  waitsForTenant = false;
  readonly #clock: DatelessClock;
  readonly #settings: readonly number[];
  readonly #messages: TokenBucket | null;
  readonly #bytes: TokenBucket | null;
  readonly #subscribes: TokenBucket | null;
  readonly #tenant: Tenant | undefined;
  readonly #sharedMessages: SharedRate | null;
  readonly #sharedBytes: SharedRate | null;
  /** The next {@link fill} begins a pause for the debt of the shared rates. */
  #owesPause: boolean;
  /** The monotonic time at which the last pause for the shared rates ends; 0 before the first. */
  #resumeAtMs: number;

  /** Returns null if no rate is limited. */
  static of(
    limits: Limits,
    policy: PublishRatePolicy,
    clock: DatelessClock,
    tenant?: Tenant,
  ): InboundRate | null {
    const { publishMessagesPerSecond, publishBytesPerSecond, subscribesPerSecond } = limits;
    const isBounded = publishMessagesPerSecond + publishBytesPerSecond + subscribesPerSecond > 0;
    return isBounded || tenant?.messageRate || tenant?.byteRate
      ? new InboundRate(limits, policy, clock, tenant)
      : null;
  }

  private constructor(
    limits: Limits,
    policy: PublishRatePolicy,
    clock: DatelessClock,
    tenant?: Tenant,
  ) {
    const { rateBurstMs } = limits;
    const nowMs = clock.monotonicMs();
    this.refuses = policy === 'refuse';
    this.#clock = clock;
    this.#settings = settingNames.map(name => limits[name]);
    this.#messages = bucketOf(limits.publishMessagesPerSecond, rateBurstMs, nowMs);
    this.#bytes = bucketOf(limits.publishBytesPerSecond, rateBurstMs, nowMs);
    this.#subscribes = bucketOf(limits.subscribesPerSecond, rateBurstMs, nowMs);
    this.#tenant = tenant;
    this.#sharedMessages = tenant?.messageRate ?? null;
    this.#sharedBytes = tenant?.byteRate ?? null;
    // A client must not escape its pause by reconnecting.
    this.#owesPause = this.#isTenantOver && !this.refuses;
    this.#resumeAtMs = 0;
    this.isOver = this.#isTenantOver;
  }

  get #isTenantOver(): boolean {
    return this.#sharedMessages?.isEmpty === true || this.#sharedBytes?.isEmpty === true;
  }

  /** Whether `limits` and the tenant have the rates that this object enforces. */
  enforces(limits: Limits, tenant?: Tenant): boolean {
    if (this.#sharedMessages !== (tenant?.messageRate ?? null)) return false;
    if (this.#sharedBytes !== (tenant?.byteRate ?? null)) return false;
    return settingNames.every((name, at) => limits[name] === this.#settings[at]);
  }

  /**
   * Refills the buckets. Call it once per chunk: reading the clock is the expensive part.
   * @returns how long reading must pause, in milliseconds; 0 to continue
   */
  fill(): number {
    const nowMs = this.#clock.monotonicMs();
    this.#messages?.fill(nowMs);
    this.#bytes?.fill(nowMs);
    this.#subscribes?.fill(nowMs);
    let waitMs = this.#subscribes?.waitMs ?? 0;
    if (!this.refuses) {
      waitMs = Math.max(waitMs, this.#messages?.waitMs ?? 0, this.#bytes?.waitMs ?? 0);
    }
    if (this.#tenant !== undefined) waitMs = Math.max(waitMs, this.#fillShared(nowMs));
    this.isOver = waitMs > 0;
    return waitMs === 0 ? 0 : Math.min(Math.max(waitMs, waitMsMin), waitMsMax);
  }

  /** @returns how long reading must pause for the shared rates, in milliseconds */
  #fillShared(nowMs: number): number {
    this.#sharedMessages?.fill(nowMs);
    this.#sharedBytes?.fill(nowMs);
    if (this.#owesPause && this.#isTenantOver) {
      const debtMs = Math.max(this.#sharedMessages?.waitMs ?? 0, this.#sharedBytes?.waitMs ?? 0);
      this.#resumeAtMs = Math.floor(nowMs) + debtMs;
      this.#tenant!.pauses += 1;
    }
    this.#owesPause = false;
    this.waitsForTenant = this.#resumeAtMs > nowMs;
    return this.waitsForTenant ? Math.ceil(this.#resumeAtMs - nowMs) : 0;
  }

  /** Counts a PUBLISH. @returns false, without counting, if it must be refused */
  takePublish(bytes: number): boolean {
    const messages = this.#messages;
    const perByte = this.#bytes;
    if (this.refuses && (messages?.isEmpty || perByte?.isEmpty)) return false;
    if (this.#tenant !== undefined && !this.#takeShared(bytes)) return false;
    messages?.take(1);
    perByte?.take(bytes);
    if (!this.refuses && (messages?.isEmpty || perByte?.isEmpty)) this.isOver = true;
    return true;
  }

  #takeShared(bytes: number): boolean {
    if (this.refuses && this.#isTenantOver) return false;
    this.#sharedMessages?.take(1);
    this.#sharedBytes?.take(bytes);
    this.#owesPause = !this.refuses && this.#isTenantOver;
    if (this.#owesPause) this.isOver = true;
    return true;
  }

  takeSubscribes(filters: number): void {
    this.#subscribes?.take(filters);
    if (this.#subscribes?.isEmpty) this.isOver = true;
  }
}
