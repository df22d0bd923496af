/** A list with one line for each problem. A line opens to its details, and its cure is a button. */

import type { ComponentChildren, RefObject } from 'preact';
import { useRef, useState } from 'preact/hooks';
import type { Alarm } from '../../api/answers.ts';
import { call } from '../../api/request.ts';
import type { Fix } from '../../format/alarm-fix.ts';
import { timeText } from '../../format/times.ts';
import { sentence } from '../../format/units.ts';
import { linkTo, place } from '../../router.ts';
import { isOpenToUser, mayWrite } from '../../session.ts';
import { ActionButton } from '../action-button.tsx';
import { Icon } from '../icon.tsx';
import './problem-lines.css';

export interface Problem {
  /** Stays the same while the problem's numbers change. */
  readonly key: string;
  readonly tone: 'critical' | 'warning' | 'past';
  /** One sentence. The names in its quotes are shown bold. */
  readonly title: string;
  /** The clients that a cause affects. */
  readonly clients?: number;
  readonly when?: string | undefined;
  readonly cure?: ComponentChildren;
  /** The label of a button that opens the details, for a problem whose cures are there. */
  readonly opener?: string | undefined;
  /** Drawn only while the line is open. */
  readonly details: ComponentChildren;
  /** Absent if the problem cannot be muted. */
  readonly mute?: { readonly ids: readonly string[]; readonly reload: () => Promise<void> };
  /** While the problem is muted: the wall time at which that ends. */
  readonly mutedUntilMs?: number | undefined;
}

const muteTimes = [
  ['an hour', 3600],
  ['a day', 86_400],
  ['a week', 604_800],
  ['30 days', 2_592_000],
] as const;

/** The fields of a problem's line that let an operator mute it. */
export function muteOf(
  { muteId, mutedUntilMs }: Pick<Alarm, 'muteId' | 'mutedUntilMs'>,
  reload: () => Promise<void>,
): Pick<Problem, 'mute' | 'mutedUntilMs'> {
  return muteId === undefined ? {} : { mute: { ids: [muteId], reload }, mutedUntilMs };
}

/** Keeps the order of a list's rows while the pointer is over it, and puts new rows at its end. */
export function useStillOrder<Row>(
  rows: readonly Row[],
  keyOf: (row: Row) => string,
): [RefObject<HTMLUListElement | null>, readonly Row[]] {
  const list = useRef<HTMLUListElement>(null);
  const places = useRef(new Map<string, number>());
  const placeOf = (row: Row): number => places.current.get(keyOf(row)) ?? places.current.size;
  const shown = list.current?.matches(':hover')
    ? rows.toSorted((a, b) => placeOf(a) - placeOf(b))
    : rows;
  places.current = new Map(shown.map((row, at) => [keyOf(row), at]));
  return [list, shown];
}

export function ProblemLines({
  label,
  problems,
}: {
  readonly label: string;
  readonly problems: readonly Problem[];
}) {
  const [list, shown] = useStillOrder(problems, ({ key }) => key);
  if (shown.length === 0) return null;
  return (
    <ul class="problems" aria-label={label} ref={list}>
      {shown.map(problem => (
        <Line key={problem.key} problem={problem} />
      ))}
    </ul>
  );
}

function Line({ problem }: { readonly problem: Problem }) {
  const { title, cure, opener, details, mutedUntilMs } = problem;
  const tone = mutedUntilMs ? 'past' : problem.tone;
  const when = mutedUntilMs ? `muted until ${timeText(mutedUntilMs)}` : problem.when;
  const [isOpen, setOpen] = useState(false);
  const toggle = { 'aria-expanded': isOpen, onClick: () => setOpen(!isOpen) };
  return (
    <li class={tone}>
      <button type="button" class="line" {...toggle}>
        <Icon name="next" size={14} />
        <span class="title">
          {tone === 'critical' && <b class="refused">Critical: </b>}
          {sentence(title)
            .split(/("[^"]+")/)
            .map((part, at) => (at % 2 === 1 ? <b key={at}>{part}</b> : part))}
        </span>
        <span class="when quiet small">{when}</span>
      </button>
      <div class="cure">
        {cure ??
          (opener && (
            <button type="button" {...toggle}>
              {opener}
            </button>
          ))}
      </div>
      {isOpen && (
        <div class="details">
          {details}
          <Muting {...problem} />
        </div>
      )}
    </li>
  );
}

function Muting({ mute, mutedUntilMs, tone }: Problem) {
  if (mute === undefined || !mayWrite.value || (tone === 'past' && !mutedUntilMs)) return null;
  const run = async (seconds: number): Promise<void> => {
    for (const id of mute.ids) await call('put /mutes', { body: { id, seconds } });
    await mute.reload();
  };
  return (
    <div class="actions small">
      {mutedUntilMs ? (
        <ActionButton label="Unmute" done="The problem is no longer muted" run={() => run(0)} />
      ) : (
        muteTimes.map(([text, seconds]) => (
          <ActionButton
            key={text}
            label={`Mute for ${text}`}
            done={`Muted for ${text}`}
            run={() => run(seconds)}
          />
        ))
      )}
    </div>
  );
}

export function FixLink({ label, path, query }: Fix) {
  const here = linkTo(place.value.path, Object.fromEntries(place.value.query));
  if (!isOpenToUser(path) || linkTo(path, query) === here) return null;
  return (
    <a class="button" href={linkTo(path, query)}>
      {label}
    </a>
  );
}
