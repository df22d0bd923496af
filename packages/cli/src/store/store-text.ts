/** Formats the text output of `godwit store`. */
import type { DamageError, StoreReport } from '@godwit/server/data';

const headings = ['client identifier', 'waiting', 'in flight', 'payload bytes'] as const;
const clientIdShown = 60;
/** The singular of each kind of record that a repair reports, in the order of the report. */
const savedNouns: Readonly<Record<string, string>> = {
  user: 'user',
  session: 'session',
  message: 'queued message',
  backlog: 'message of streams, queues and flows',
  retained: 'retained message',
  subscription: 'subscription',
  will: 'will',
  ban: 'ban',
  setting: 'setting',
};

/** Formats the summary of a data directory. */
export function storeText({ format, counts, queues, files }: StoreReport): string {
  const rows = [
    ['format', `${format}`],
    ['sessions', count(counts.session)],
    ['subscriptions', count(counts.subscription)],
    ['messages', count(counts.message)],
    ['retained', count(counts.retained)],
    ['wills', count(counts.will)],
    ['bans', count(counts.ban)],
    ['users', count(counts.user)],
    ...(counts.setting ? [['settings', count(counts.setting)]] : []),
    ['message log', logText(files.accepts)],
    ['state log', logText(files.state)],
  ];
  const text = rows.map(([name, value]) => `${name.padEnd(15)}${value}\n`).join('');
  if (queues.length === 0) return text;
  const table = [
    headings,
    ...queues.map(({ clientId, waiting, inFlight, payloadBytes }) => [
      // Escape the identifier: it may contain anything, including line feeds.
      JSON.stringify(clientId).slice(1, -1).slice(0, clientIdShown),
      count(waiting),
      count(inFlight),
      count(payloadBytes),
    ]),
  ];
  const widths = headings.map((_, at) => Math.max(...table.map(row => row[at].length)));
  const lines = table.map(([first, ...rest]) => {
    const cells = rest.map((cell, at) => cell.padStart(widths[at + 1] + 2));
    return `${first.padEnd(widths[0])}${cells.join('')}\n`;
  });
  return `${text}\n${lines.join('')}`;
}

/** Formats what a repair has saved. Users, sessions and queued messages appear even if there are none. */
export function savedText(target: string, saved: Readonly<Record<string, number>>): string {
  const counts: typeof saved = { user: 0, session: 0, message: 0, ...saved };
  const parts = Object.entries(savedNouns)
    .filter(([kind]) => kind in counts)
    .map(([kind, noun]) => {
      const plural = noun.replace(/ of |$/, 's$&');
      return `${count(counts[kind])} ${counts[kind] === 1 ? noun : plural}`;
    });
  const restored = Object.entries(saved)
    .filter(([kind]) => kind.startsWith('lost '))
    .map(([kind, value]) => `${kind}: ${count(value)}\n`);
  return `${restored.join('')}saved in ${target}: ${parts.join(', ')}\n`;
}

/** Formats one line per damaged location. */
export function damageText(problems: DamageError['problems']): string {
  return problems.map(({ file, offset, what }) => `${file}, byte ${offset}: ${what}\n`).join('');
}

function logText({ segments, size, bytes, deadBytes }: StoreReport['files']['accepts']): string {
  const files = segments.length === 1 ? '1 file' : `${count(segments.length)} files`;
  const written = `${count(bytes)} written, ${count(deadBytes)} of them not needed any more`;
  return `${files} of ${count(size)} bytes; ${written}`;
}

function count(value: number): string {
  return value.toLocaleString('en');
}
