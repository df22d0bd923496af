/** When and why a client left: from its session, or else from its presence record. */
import type { Departure, PresenceRecord } from '@godwit/broker';
import { api } from '../../api/api.ts';
import { fullTime } from '../../format/times.ts';
import { useResource } from '../../live/resource.ts';
import { type Fact, Facts } from '../../parts/facts.tsx';

const refreshMs = 5_000;

const reasonTexts: Readonly<Record<string, string>> = {
  normal: 'it disconnected',
  connection_lost: 'its connection broke',
  keep_alive: 'it was silent for too long',
  taken_over: 'another connection used its identifier',
  administrator: 'an administrator disconnected it',
  shutdown: 'the broker stopped',
  restart: 'the broker restarted',
  moved: 'the broker sent it elsewhere',
};

type Left = Omit<Departure, 'remotePort'>;

export function reasonText(reason: string): string {
  return reasonTexts[reason] ?? reason.replaceAll('_', ' ');
}

interface Props {
  readonly id: string;
  /** Null if the session is gone, or is older than this run of the broker. */
  readonly departure: Departure | null;
}

export function ClientDeparture({ id, departure }: Props) {
  const recorded = useResource(id, signal => api.presence(id, signal), refreshMs);
  const left = departure ?? leftOf(recorded.data);
  if (left === null) return null;
  const facts: readonly Fact[] = [
    [left.reason === 'restart' ? 'Left before' : 'Left', fullTime(left.atMs)],
    ['Because', reasonText(left.reason)],
    ['Last address', left.remoteAddress || '–'],
    ['Last user', left.username ?? '–'],
  ];
  return <Facts facts={facts} />;
}

function leftOf(record: PresenceRecord | null | undefined): Left | null {
  if (record?.online !== false || typeof record.reason !== 'string') return null;
  const { ts, reason, ipaddress, username = null } = record;
  return { atMs: ts, reason, remoteAddress: ipaddress, username };
}
