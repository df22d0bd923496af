/**
 * Asks the hooks what a client may read: its receive filter, and which subscriptions of its session
 * it keeps. Asking changes nothing, so a failed hook leaves the session and its messages intact.
 */

import { callGuarded, isThenable } from '@godwit/runtime';
import type { Connection } from '../connection/connection.ts';
import { isPending, subackCode, type TimedOut, timedOut, whenAnswered } from '../hooks/answers.ts';
import { hookClient } from '../hooks/hook-arguments.ts';
import type { Awaitable } from '../hooks/hook-types.ts';
import type { ReceiveFilter } from '../hooks/hooks.ts';
import { confine } from '../routing/mount-point.ts';
import type { Subscription } from '../routing/subscription.ts';
import type { Session } from '../session/session.ts';
import type { PermissionContext } from './permission-context.ts';

export interface ReadPermissions {
  /** Null if the client gets every message that it has subscribed to. */
  readonly filter: ReceiveFilter | null;
  /** For each subscription that the hook was asked about, whether it is still allowed. */
  readonly verdicts: ReadonlyMap<Subscription<Session>, boolean>;
}

const unrestricted: ReadPermissions = { filter: null, verdicts: new Map() };

/** The filters that a client must be allowed to subscribe to, for it to keep a subscription. */
export function permissionFiltersOf(subscription: Subscription<Session>): readonly string[] {
  return subscription.receiver.feeds?.of(subscription)?.permissionFilters ?? [subscription.filter];
}

/** Rejects if a hook fails. Answers directly if all hooks do. */
export function askReadPermissions(
  context: PermissionContext,
  connection: Connection,
  session: Session | undefined,
): Awaitable<ReadPermissions | TimedOut> {
  const { access } = connection;
  if (!access.authorizeReceive && !access.authorizeSubscribe) return unrestricted;
  const client = hookClient(connection.client);
  const verdicts = new Map<Subscription<Session>, boolean>();
  const pending: Promise<void>[] = [];
  let filter: ReceiveFilter | null = null;
  let isLate = false;
  const collect = <T>(asked: Awaitable<T>, record: (answer: T) => void): void => {
    const recorded = whenAnswered<T | TimedOut, void>(
      context.hookRunner.withinTime(asked, timedOut),
      answer => {
        if (answer === timedOut) isLate = true;
        else record(answer);
      },
    );
    if (isPending(recorded)) pending.push(recorded);
  };
  try {
    collect(access.authorizeReceive?.(client), answer => {
      filter = guardedFilter(context, connection, answer ?? null);
    });
    if (access.authorizeSubscribe !== undefined && session !== undefined) {
      for (const subscription of Array.from(session.subscriptions.values())) {
        const { qos } = subscription;
        for (const asked of permissionFiltersOf(subscription)) {
          collect(access.authorizeSubscribe(client, { filter: asked, qos }), answer => {
            const isAllowed = subackCode(answer, qos) < 0x80;
            verdicts.set(subscription, isAllowed && verdicts.get(subscription) !== false);
          });
        }
      }
    }
  } catch (error) {
    // Joining the pending answers keeps their rejections handled.
    pending.push(Promise.reject(error));
  }
  if (pending.length === 0) return { filter, verdicts };
  return Promise.all(pending).then(() => (isLate ? timedOut : { filter, verdicts }));
}

/** Puts permissions into force. @returns whether a subscription was refused */
export function applyReadPermissions(
  context: PermissionContext,
  connection: Connection,
  { filter, verdicts }: ReadPermissions,
): boolean {
  const session = connection.session!;
  session.receives = confine(connection.mountPoint, filter);
  let isAnyRefused = false;
  for (const [subscription, isAllowed] of verdicts) {
    if (isAllowed || subscription.receiver !== session) continue;
    isAnyRefused = true;
    revoke(context, connection, subscription);
  }
  return isAnyRefused;
}

/** Ends a subscription as UNSUBSCRIBE would. */
function revoke(
  context: PermissionContext,
  { client }: Connection,
  subscription: Subscription<Session>,
): void {
  const { metrics, hooks, hookRunner, durability } = context;
  const { receiver: session, filter } = subscription;
  // The client may have unsubscribed while the hook was running.
  if (!session.unsubscribe(subscription)) return;
  session.withdraw(filter);
  metrics.subscriptionsRevoked += 1;
  if (session.durable !== null) {
    // A write that fails for any reason but a full disk stops the engine, which reports it.
    durability!.records.withdrawSubscription(subscription).catch(() => {});
  }
  session.forgetWithdrawn();
  hookRunner.notify('onUnsubscribe', client, () =>
    hooks.onUnsubscribe?.(hookClient(client), filter),
  );
}

/**
 * Wraps a receive filter so that it fails closed. Filters run while another client's message is
 * routed, so they cannot be awaited and must not throw. Only the first error is reported.
 */
function guardedFilter(
  context: PermissionContext,
  { client }: Connection,
  filter: ReceiveFilter | null,
): ReceiveFilter | null {
  if (filter === null) return null;
  if (typeof filter !== 'function') {
    throw new TypeError(
      `authorizeReceive: answered with ${typeof filter}, expected a function or null`,
    );
  }
  let isReported = false;
  const report = (error: unknown): void => {
    if (isReported) return;
    isReported = true;
    // Deferred, because the report may publish or disconnect in the middle of routing.
    queueMicrotask(() => context.hookRunner.failed('a receive filter', client, error));
  };
  const refusePromise = (promise: PromiseLike<unknown>): void => {
    report(
      new TypeError('authorizeReceive: its filter returned a promise, expected true or false'),
    );
    callGuarded(() => promise, report);
  };
  return topic => {
    try {
      const answer: unknown = filter(topic);
      if (!isThenable(answer)) return Boolean(answer);
      refusePromise(answer);
    } catch (error) {
      report(error);
    }
    return false;
  };
}
