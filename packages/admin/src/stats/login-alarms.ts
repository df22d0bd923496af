/** Warns of the certificates and old passwords that end soon, of stored users and of connected clients. */
import type { ClientInfo } from '@godwit/broker';
import type { AdminSystem, UserInfo } from '../admin-system.ts';
import type { Alarm } from '../alarms/alarm.ts';
import type { BrokerAlarmCode } from '../alarms/alarm-codes.ts';
import { brokerAlarm } from '../alarms/broker-alarm.ts';
import { certificateState } from '../certificates.ts';

interface End {
  readonly code: Extract<BrokerAlarmCode, `login-${string}`>;
  readonly who: { readonly user: string } | { readonly client: string; readonly tenant?: string };
  readonly atMs: number;
}

/** Users and clients that are looked at before other work gets a turn. */
const seenAtOnce = 2000;
/** The pause after a search, for each user and client. 10,000 devices are searched every 10 seconds. */
const pauseMsEach = 0.5;

/** The result of each server's last search, and the time of its next one. */
const searches = new WeakMap<AdminSystem, { alarms: readonly Alarm[]; dueMs: number }>();

/** The alarms of the last search. Starts the next search if that is due. */
export function loginAlarms(system: AdminSystem): readonly Alarm[] {
  const { alarms = [], dueMs = 0 } = searches.get(system) ?? {};
  if (system.clock.monotonicMs() < dueMs) return alarms;
  searches.set(system, { alarms, dueMs: Number.POSITIVE_INFINITY });
  void search(system);
  return searches.get(system)!.alarms;
}

async function search(system: AdminSystem): Promise<void> {
  const { clock } = system;
  const found = new Map<End['code'], End & { count: number }>();
  let seen = 0;
  for (const ends of allEnds(system, clock.wallMs())) {
    for (const end of ends) {
      const first = found.get(end.code) ?? { ...end, count: 0 };
      found.set(end.code, { ...(end.atMs < first.atMs ? end : first), count: first.count + 1 });
    }
    seen += 1;
    if (seen % seenAtOnce === 0) await new Promise<void>(next => clock.defer(next));
  }
  const alarms = Array.from(found.values(), ({ code, who, atMs, count }) =>
    brokerAlarm(code, {
      ...(who as { user: string; client: string }),
      count,
      time: new Date(atMs).toISOString(),
    }),
  );
  searches.set(system, { alarms, dueMs: clock.monotonicMs() + seen * pauseMsEach });
}

function* allEnds(
  { users, broker }: AdminSystem,
  nowMs: number,
): Generator<End[], void, undefined> {
  if (users?.hasEnds !== false)
    for (const user of users?.list() ?? []) yield endsOfUser(user, nowMs);
  for (const { client } of broker.inspector.connected()) yield endsOfClient(client, nowMs);
}

/** The credentials of an enabled user that need attention. Of its certificates, only the last to expire counts. */
export function endsOfUser(
  { name, disabled, oldPassword, certificates = [] }: UserInfo,
  nowMs: number,
): End[] {
  const ends: End[] = [];
  if (disabled) return ends;
  const who = { user: name };
  if (oldPassword && certificateState(oldPassword, nowMs) === 'expiring') {
    ends.push({ code: 'login-old-password-expiring', who, atMs: oldPassword.expiresAtMs });
  }
  const [last] = certificates.toSorted((a, b) => b.expiresAtMs - a.expiresAtMs);
  const state = last && certificateState(last, nowMs);
  if (state === 'expiring' || state === 'expired')
    ends.push({ code: `login-certificate-${state}`, who, atMs: last.expiresAtMs });
  return ends;
}

function endsOfClient(client: ClientInfo, nowMs: number): End[] {
  const ends: End[] = [];
  const who = { client: client.clientId, ...(client.mountPoint && { tenant: client.mountPoint }) };
  const untilMs = oldPasswordUntilMs(client);
  if (untilMs !== undefined) ends.push({ code: 'login-old-password-in-use', who, atMs: untilMs });
  const { validFromMs = 0, expiresAtMs } = client.peerCertificate ?? {};
  if (!expiresAtMs) return ends;
  const state = certificateState({ validFromMs, expiresAtMs }, nowMs);
  if (state === 'expiring' || state === 'expired')
    ends.push({ code: 'login-client-certificate-expiring', who, atMs: expiresAtMs });
  return ends;
}

/** When the password that a client has signed in with ends; undefined unless it has been replaced. */
export function oldPasswordUntilMs({ identity }: ClientInfo): number | undefined {
  return (
    identity as { oldPasswordUntilMs?(): number | undefined } | undefined
  )?.oldPasswordUntilMs?.();
}
