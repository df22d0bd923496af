/** Checks that a shared group gets every acknowledged message, and QoS 2 messages only once. */
import type { Ledger } from './ledger.ts';
import { never } from './published.ts';
import type { SessionModel } from './session-model.ts';

/** The members of this group subscribe with QoS 2, and never unsubscribe or end their sessions. */
export const steadyGroup = '$share/steady/a/#';

export function checkGroup(ledger: Ledger, sessions: SessionModel[], mayDrop: boolean): void {
  const members = sessions.filter(session => session.current(steadyGroup) !== undefined);
  const subscriptions = members.map(member => member.current(steadyGroup)!);
  for (const message of ledger.published.values()) {
    const { name, topic, qos, firstIn, doneAt, expiresAtMs, origins } = message;
    if (doneAt === never) continue;
    if (!subscriptions.some(one => one.matches(topic) && one.isSure(firstIn))) continue;
    const count = members.filter(({ got }) => got.has(name)).length;
    if (count === 0 && expiresAtMs === 0 && !mayDrop) {
      ledger.fail(`no member of the group got ${name} on ${topic}, which was acknowledged`);
    }
    if (qos === 2 && count > origins.size) ledger.fail(`${count} members got ${name} with QoS 2`);
  }
}
