/** The audit log in sentences: who changed what, with the values before and after. */

import { type AuditSentence, auditSentences, type ValueChange } from '@godwit/admin/wording';
import type { AuditEntry } from '../../api/answers.ts';
import { api } from '../../api/api.ts';
import { brokerTimeMs } from '../../format/broker-time.ts';
import { shortTime } from '../../format/times.ts';
import { counted } from '../../format/units.ts';
import { useResource } from '../../live/resource.ts';
import { Listed } from '../../parts/listed.tsx';
import { SearchField } from '../../parts/search-field.tsx';
import { place } from '../../router.ts';
import './audit.css';

const refreshMs = 5_000;
const entriesMax = 1_000;
/** Upper bounds on what is shown of one entry, such as an import of thousands of users. */
const [sentencesMax, valuesMax] = [5, 20];
/** A longer value is folded. */
const lettersShown = 160;

export function Audit() {
  const search = place.value.query.get('search') ?? '';
  const log = useResource(
    search,
    signal => api.audit({ limit: entriesMax, search }, signal),
    refreshMs,
  );
  const none =
    search === '' ? 'Nobody has changed anything through the admin listener.' : 'No entry matches.';
  return (
    <>
      <header class="head">
        <h1>Audit log</h1>
      </header>
      <search class="filters">
        <SearchField label="Who or what" />
      </search>
      <Listed list={log} none={none}>
        {items => (
          <ol class="audit" aria-label="Changes, the newest first">
            {items.map((entry, at) => (
              <Entry key={items.length - at} {...entry} />
            ))}
          </ol>
        )}
      </Listed>
      {log.data?.next && (
        <p class="quiet">
          These are the newest {counted(log.data.items.length, 'entry', 'entries')}. The search also
          finds older ones.
        </p>
      )}
    </>
  );
}

function Entry(entry: AuditEntry) {
  const { time, who, address, status } = entry;
  const sentences = auditSentences(entry);
  return (
    <li>
      <time class="quiet small">{shortTime(Date.parse(time), brokerTimeMs())}</time>
      <div class={status >= 400 ? 'unsuccessful' : undefined}>
        {sentences.slice(0, sentencesMax).map((one, at) => (
          <Sentence key={at} who={who === '(file)' ? 'A reload' : who} {...one} />
        ))}
        <More count={sentences.length - sentencesMax} />
      </div>
      <span class="quiet small">{address !== who && address}</span>
    </li>
  );
}

function Sentence({ who, text, values }: AuditSentence & { readonly who: string }) {
  return (
    <>
      <p>
        <b>{who}</b> {text}.
      </p>
      {values.length > 0 && (
        <dl class="small">
          {values.slice(0, valuesMax).map((value, at) => (
            <Values key={at} {...value} />
          ))}
        </dl>
      )}
      <More count={values.length - valuesMax} />
    </>
  );
}

function Values({ label, before, after }: ValueChange) {
  return (
    <>
      <dt class="quiet">{label}</dt>
      <dd>
        {before !== null && (
          <>
            {after === null ? 'no longer' : 'from'}{' '}
            <del>
              <Folded text={before} />
            </del>{' '}
          </>
        )}
        {after !== null && (
          <>
            {before === null ? 'now' : 'to'}{' '}
            <ins>
              <Folded text={after} />
            </ins>
          </>
        )}
      </dd>
    </>
  );
}

function Folded({ text }: { readonly text: string }) {
  if (text.length <= lettersShown) return <>{text}</>;
  return (
    <details>
      <summary>{text.slice(0, lettersShown)}…</summary>
      <pre>{text}</pre>
    </details>
  );
}

function More({ count }: { readonly count: number }) {
  if (count <= 0) return null;
  return (
    <p class="quiet small">
      And {counted(count, 'more change')}, which <code>godwit ctl audit --details</code> lists.
    </p>
  );
}
