/** The audit log: who changed what through the admin listener. */
import { systemClock } from '@godwit/runtime';
import type { AuditEntry } from '../../api/answers.ts';
import { api } from '../../api/api.ts';
import { changeText } from '../../format/fields.ts';
import { shortTime } from '../../format/times.ts';
import { useResource } from '../../live/resource.ts';
import { Listed } from '../../parts/listed.tsx';
import { SearchField } from '../../parts/search-field.tsx';
import { type SimpleColumn, SimpleTable } from '../../parts/simple-table.tsx';
import { place } from '../../router.ts';

const refreshMs = 5_000;
const lettersShown = 160;
const entriesMax = 1_000;

const columns: readonly SimpleColumn<AuditEntry>[] = [
  { title: 'Time', cell: ({ time }) => shortTime(Date.parse(time), systemClock.wallMs()) },
  { title: 'Who', cell: ({ who }) => <p class="who">{who}</p> },
  {
    title: 'What',
    cell: entry => (
      <>
        <What text={whatOf(entry)} />
        {entry.status >= 400 && <b class="refused"> refused, {entry.status}</b>}
      </>
    ),
  },
];

export function Audit() {
  const log = useResource('audit', signal => api.audit({ limit: entriesMax }, signal), refreshMs);
  const search = place.value.query.get('search')?.toLowerCase() ?? '';
  return (
    <>
      <header class="head">
        <h1>Audit log</h1>
      </header>
      <search class="filters">
        <SearchField label="Who or what" />
      </search>
      <Listed list={log} none="Nobody has changed anything through the admin listener.">
        {items => (
          <SimpleTable
            label="Changes, the newest first"
            rows={items.filter(one => `${one.who} ${whatOf(one)}`.toLowerCase().includes(search))}
            keyOf={entry => items.indexOf(entry)}
            columns={columns}
          />
        )}
      </Listed>
    </>
  );
}

function What({ text }: { readonly text: string }) {
  if (text.length <= lettersShown) return <code>{text}</code>;
  return (
    <details>
      <summary class="mono">{text.slice(0, lettersShown)}…</summary>
      <pre>{text}</pre>
    </details>
  );
}

function whatOf({ method, path, details, changes = [] }: AuditEntry): string {
  const about = Object.entries(details).map(
    ([name, value]) => `${name}=${typeof value === 'object' ? JSON.stringify(value) : value}`,
  );
  const [, , , ...place] = path.split('/').map(decoded);
  const values = changes.map(({ name, before, after }) => `${name}: ${changeText(before, after)}`);
  return [method.toLowerCase(), place.join('/'), ...about, ...values].join(' ');
}

/** The log also has refused requests, whose paths need not be valid. */
function decoded(segment: string): string {
  try {
    return decodeURIComponent(segment);
  } catch {
    return segment;
  }
}
