/**
 * Asks the hooks again about a client's subscriptions, will and receive filter. Refused
 * subscriptions and wills end. The caller decides whether to disconnect the client.
 */
import type { Connection } from '../connection/connection.ts';
import { MountedConnection } from '../connection/mounted-connection.ts';
import { Phase } from '../connection/phase.ts';
import { isPending, timedOut, whenAnswered } from '../hooks/answers.ts';
import { hookClient, publishRequest } from '../hooks/hook-arguments.ts';
import type { Awaitable, ClientInfo } from '../hooks/hook-types.ts';
import type { PendingWill } from '../session/will.ts';
import type { PermissionContext } from './permission-context.ts';
import { applyReadPermissions, askReadPermissions } from './read-permissions.ts';

/** The newest pending question of each connection. A slower, older answer must not override it. */
const newestQuestions = new WeakMap<Connection, object>();

/** `mayReturn`: the connection must end, and the client's next CONNECT decides anew. */
type Standing = 'stays' | 'mayReturn' | 'revoked';

/**
 * Whether a connected client is still welcome and keeps all its permissions. A hook that fails or
 * times out ends the connection, but revokes nothing.
 */
export function standingOf(
  context: PermissionContext,
  connection: Connection,
): Awaitable<Standing> {
  const { access, client } = connection;
  connection.allowedRoute = null;
  let isRevoked = false;
  const welcome = falseOnError('isStillWelcome', context, client, () => {
    if (!access.isStillWelcome) return true;
    const asked = access.isStillWelcome(hookClient(client));
    return whenAnswered(context.hookRunner.withinTime(asked, timedOut), answer => {
      if (answer === timedOut) return false;
      if (answer || answer === undefined) return true;
      isRevoked = !connection.context.refusals.mayReturn(client);
      return false;
    });
  });
  return whenAnswered<boolean, Standing>(welcome, isWelcome => {
    if (!isWelcome) {
      connection.explainEnd(
        'not_authorized',
        'its login no longer holds, because its user, password or certificate was changed or has ended',
      );
      discardWill(context, connection);
      return isRevoked ? 'revoked' : 'mayReturn';
    }
    if (connection.phase !== Phase.open) return 'stays';
    const will = keepsWill(context, connection);
    return whenAnswered(losesSubscriptions(context, connection), isLost =>
      whenAnswered(will, isKept => (isKept && !isLost ? 'stays' : 'mayReturn')),
    );
  });
}

/**
 * Renews the client's receive filter and ends the subscriptions that are refused now.
 * @returns true if a subscription ended, a hook failed or the client's mount point has changed;
 *   the caller then disconnects the client
 */
export function losesSubscriptions(
  context: PermissionContext,
  connection: Connection,
): Awaitable<boolean> {
  const { session, client } = connection;
  if (session === null) return false;
  if (connection instanceof MountedConnection && connection.hasMoved) {
    discardWill(context, connection);
    return true;
  }
  connection.allowedRoute = null;
  const question = {};
  newestQuestions.set(connection, question);
  const kept = falseOnError('authorizeSubscribe or authorizeReceive', context, client, () =>
    whenAnswered(askReadPermissions(context, connection, session), permissions => {
      // A client that has left is checked again when it returns.
      if (connection.phase !== Phase.open) return true;
      if (permissions === timedOut) return false;
      const isNewest = newestQuestions.get(connection) === question;
      if (isNewest) newestQuestions.delete(connection);
      const filter =
        newestQuestions.has(connection) || isNewest ? permissions.filter : session.receives;
      return !applyReadPermissions(context, connection, { ...permissions, filter });
    }),
  );
  return whenAnswered(kept, isKept => !isKept);
}

/** A client that may no longer publish has no will. */
function discardWill({ hookRunner }: PermissionContext, connection: Connection): void {
  const { session } = connection;
  // A stopping broker answers no to everything, and the will has to stay on record.
  if (session?.outlet === connection && !hookRunner.isStopped) session.will?.discard();
}

/** Whether a delayed will may still be published, some time after its client left. */
export function isStillAllowed(will: PendingWill, context: PermissionContext): Awaitable<boolean> {
  return will.delaySeconds === 0 || mayPublish(will, will.client, context);
}

function keepsWill(
  context: PermissionContext,
  { session, client }: Connection,
): Awaitable<boolean> {
  if (!session?.will) return true;
  const { will } = session;
  let staysConnected = false;
  const allowed = mayPublish(will, client, context, () => {
    staysConnected = true;
  });
  return whenAnswered(allowed, isAllowed => {
    if (!isAllowed && session.will === will && !context.hookRunner.isStopped) will.discard();
    return isAllowed || staysConnected;
  });
}

/** @param onDrop called if the refusal costs only the will, not the connection */
function mayPublish(
  { access, will }: PendingWill,
  client: ClientInfo,
  context: PermissionContext,
  onDrop?: () => void,
): Awaitable<boolean> {
  if (!access?.authorizePublish) return true;
  return falseOnError('authorizePublish', context, client, () => {
    const asked = access.authorizePublish!(hookClient(client), publishRequest(will));
    return whenAnswered(context.hookRunner.withinTime(asked, false), answer => {
      if (typeof answer === 'object' && answer?.dropsWill) onDrop?.();
      return answer === true;
    });
  });
}

/** Returns the result of `ask`. If `ask` fails, reports the error and returns false. */
function falseOnError(
  name: string,
  { hookRunner }: PermissionContext,
  client: ClientInfo,
  ask: () => Awaitable<boolean>,
): Awaitable<boolean> {
  const failed = (error: unknown): boolean => {
    hookRunner.failed(name, client, error);
    return false;
  };
  try {
    const answer = ask();
    return isPending(answer) ? answer.catch(failed) : answer;
  } catch (error) {
    return failed(error);
  }
}
