/** The topics of Sparkplug B (Sparkplug 3.0, chapter 4), and of the certificates of an aware broker. */

const kinds = ['NBIRTH', 'NDATA', 'NDEATH', 'NCMD', 'DBIRTH', 'DDATA', 'DDEATH', 'DCMD'] as const;

export const certificatesPrefix = '$sparkplug/certificates/';

export interface SparkplugTopic {
  readonly group: string;
  readonly kind: (typeof kinds)[number];
  readonly node: string;
  /** Empty for a message of the node itself. */
  readonly device: string;
}

/** A certificate counts as its birth. Null for `STATE`, and for a topic that is not Sparkplug's. */
export function parseSparkplugTopic(topic: string): SparkplugTopic | null {
  const start = topic.startsWith(certificatesPrefix) ? certificatesPrefix.length : 0;
  const levels = topic.slice(start).split('/', 6);
  const [namespace, group, , node, device = ''] = levels;
  const kind = kinds.find(name => name === levels[2]);
  if (namespace !== 'spBv1.0' || kind === undefined || levels.includes('')) return null;
  return levels.length === (kind[0] === 'N' ? 4 : 5) ? { group, kind, node, device } : null;
}

/** The topic of the birth that names the metrics of a node or device. */
export function birthTopic({ group, node, device }: Omit<SparkplugTopic, 'kind'>): string {
  return device === ''
    ? `spBv1.0/${group}/NBIRTH/${node}`
    : `spBv1.0/${group}/DBIRTH/${node}/${device}`;
}
