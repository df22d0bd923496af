/**
 * Suspends and resumes the subscriptions of a client that waits for a right. A suspended subscription
 * stays in its session and on the disk, but the router does not know it and its feed rests.
 * docs/adr/0072-suspended-rights.md has the reasons.
 */
import { type QoS, ReasonCode } from '@godwit/protocol';
import type { Connection } from '../connection/connection.ts';
import { hookClient } from '../hooks/hook-arguments.ts';
import type { Subscription } from '../routing/subscription.ts';
import { retainedWalk } from '../session/retained-feed.ts';
import type { Session } from '../session/session.ts';
import type { PermissionContext } from './permission-context.ts';

/** A client, and the hooks of its listener. */
export type Asker = Pick<Connection, 'access' | 'client'>;

/** The suspended subscriptions whose SUBSCRIBE has asked for retained messages. */
export const owedRetained: WeakSet<Subscription> = new WeakSet();

/** Whether a refusal with this code only suspends the client's subscription or will. */
export function waitsForRight(
  { access, client }: Asker,
  right: 'subscription' | 'will',
  reasonCode: number,
): boolean {
  if (reasonCode !== ReasonCode.notAuthorized) return false;
  return access.waitsForRight?.(hookClient(client), right) === true;
}

export function hasSuspended(session: Session | undefined): boolean {
  for (const { isSuspended } of session?.subscriptions.values() ?? []) if (isSuspended) return true;
  return false;
}

/** Stops the messages of a subscription, including the queued ones. The caller stores the change. */
export function suspend(subscription: Subscription<Session>): void {
  const { receiver: session } = subscription;
  session.context.router.suspend(subscription);
  session.withdraw(subscription.filter);
  session.forgetWithdrawn();
}

/** Lets a suspended subscription get messages again, with a QoS up to `qosMax`. */
export function resume(
  context: PermissionContext,
  subscription: Subscription<Session>,
  qosMax: QoS,
): void {
  const { receiver: session, filter, qos, noLocal, retainAsPublished, identifier } = subscription;
  if (qos > qosMax) subscription.replace({ qos: qosMax, noLocal, retainAsPublished, identifier });
  session.route(subscription);
  storeSuspension(context, subscription);
  if (owedRetained.delete(subscription))
    session.sendRetained(subscription, retainedWalk(session, filter));
}

/** Stores whether a subscription of a durable session is suspended. */
export function storeSuspension(
  { durability }: PermissionContext,
  subscription: Subscription<Session>,
): void {
  if (subscription.receiver.isDurable) durability!.records.rewrite(subscription);
}
