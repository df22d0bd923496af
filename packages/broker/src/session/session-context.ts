/** The services that sessions need from the rest of the broker. */

import type { Random } from '@godwit/runtime';
import type { AttributeTable } from '../attributes/attribute-table.ts';
import type { HookRunner } from '../hooks/hook-runner.ts';
import type { AsyncHooks } from '../hooks/hooks.ts';
import type { RefusalLog } from '../refusals/refusal-log.ts';
import type { QueueFullPolicy } from '../settings/queue-full-policy.ts';
import type { FeedContext, FeedStorage } from './retained-feed.ts';
import type { QueueContext } from './session-queue.ts';
import type { WillContext, WillStorage } from './will.ts';

/** Keeps sessions on disk. */
export interface SessionStorage<Session> extends FeedStorage, WillStorage {
  /** Writes the session's record. Never rejects. */
  save(session: Session): Promise<void>;
  /** Removes a session. `isReplaced`: a new session takes over its record. */
  end(session: Session, isReplaced: boolean): void;
  /** Removes the records of revoked subscriptions. */
  forgetWithdrawn(session: Session, filters: Iterable<string>): void;
}

export interface SessionContext<Session> extends QueueContext, FeedContext, WillContext {
  readonly refusals: RefusalLog;
  readonly random: Random;
  readonly hooks: AsyncHooks;
  readonly hookRunner: HookRunner;
  readonly attributes: AttributeTable<Session>;
  readonly queueFullPolicy: QueueFullPolicy;
  readonly queueQos0: boolean;
  readonly sessions: { end(session: Session): void };
  /** Null without a storage engine. */
  readonly durability: SessionStorage<Session> | null;
}
