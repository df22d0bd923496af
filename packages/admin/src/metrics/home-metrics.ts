/** The metrics that exist only with several homes: shares, and the links between homes. */
import type { MeshStatus, PeerStatus } from '@godwit/broker';
import { info, type Measurement, type MetricInfo } from './metric.ts';

const metric = (name: string, help: string): MetricInfo =>
  info(`godwit_${name}`, name.endsWith('_total') ? 'counter' : 'gauge', help);

const ofHome: readonly (readonly [MetricInfo, (status: MeshStatus) => number])[] = [
  [metric('home_shares', 'Hash slots (shares) that a home owns, out of 1,024.'), one => one.shares],
  [
    metric('home_moves_total', 'Completed moves of shares away from a home.'),
    one => one.movesCompleted,
  ],
  [
    metric('home_moves_aborted_total', 'Aborted moves of shares away from a home.'),
    one => one.movesAborted,
  ],
  [
    metric(
      'home_paused_seconds_total',
      'Time that publishers were paused while sessions moved between homes.',
    ),
    one => one.pausedMs / 1000,
  ],
];

const ofPeer: readonly (readonly [MetricInfo, keyof PeerStatus])[] = [
  [
    metric('peer_up', '1 while the link to the home in the label `peer` is up, else 0.'),
    'isLinked',
  ],
  [metric('peer_links_lost_total', 'Times that the link to another home broke.'), 'linksLost'],
  [metric('peer_messages_sent_total', 'Messages forwarded to another home.'), 'messagesSent'],
  [metric('peer_sent_bytes_total', 'Bytes sent to another home.'), 'bytesSent'],
  [
    metric('peer_messages_dropped_total', 'QoS 0 messages that found the link down or full.'),
    'messagesDropped',
  ],
  [
    metric('peer_queued_messages', 'Messages that another home has not confirmed yet.'),
    'queuedMessages',
  ],
  [metric('peer_queued_bytes', 'Bytes that another home has not confirmed yet.'), 'queuedBytes'],
];

export const homeMetrics: readonly MetricInfo[] = [...ofHome, ...ofPeer].map(([one]) => one);

export function measuredHome(status: MeshStatus): Measurement[] {
  return [
    ...ofHome.map(([info, read]) => ({ info, values: [{ labels: {}, value: read(status) }] })),
    ...ofPeer.map(([info, field]) => ({
      info,
      values: status.peers.map(peer => ({
        labels: { peer: peer.name },
        value: Number(peer[field]),
      })),
    })),
  ];
}
