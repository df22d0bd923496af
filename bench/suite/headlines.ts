/** Picks the README's rows from the tables of the performance page. */

/** The README's title of each row, by its title on the performance page. */
const headlines: Readonly<Record<string, string>> = {
  '50 pairs, window 100': 'QoS 0 in bulk',
  '50 pairs, QoS 1, on the disk': 'Stored QoS 1 in bulk',
  '100 pairs, window 1': 'QoS 0, 100 publishers with one message in flight each',
  '100 pairs, 1,000 msgs/s in all': 'QoS 0, 1,000 a second',
  'CPU time for a message, µs':
    'A fleet: 2,000 stored readings, bursts and retained states a second',
  'QoS 1, synced': 'A quiet house: 200 stored QoS 1 messages a second',
};
/** The length of the bar for a ratio of 1. */
const barLength = 4;

/** @param tables tables of microseconds, each with its head as the first row */
export function headlineRows(tables: readonly string[][][]): string[][] {
  const all = tables.flatMap(([head, ...rows]) => rows.map(cells => ({ head, cells })));
  const rows = Object.entries(headlines).map(([source, title]) => {
    const found = all.find(({ cells }) => cells[0].replaceAll('*', '') === source);
    if (found === undefined) throw new Error(`no table has the row "${source}"`);
    const [ours, theirs] = ['Godwit', 'Mosquitto'].map(product => {
      const cell = found.cells[found.head.findIndex(name => name.startsWith(product))];
      return Number.parseFloat(cell.replaceAll(',', ''));
    });
    const bar = '█'.repeat(Math.round((barLength * ours) / theirs)) || '▏';
    return [title, `${ours} µs`, `${theirs} µs`, (ours / theirs).toPrecision(2), bar];
  });
  return [['CPU time for a message', 'Godwit', 'Mosquitto', 'Ratio', ''], ...rows];
}
