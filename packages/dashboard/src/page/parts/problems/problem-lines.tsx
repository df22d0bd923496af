/** A list with one line for each problem. A line opens to its details, and its cure is a button. */
import type { ComponentChildren, RefObject } from 'preact';
import { useRef, useState } from 'preact/hooks';
import type { Fix } from '../../format/alarm-fix.ts';
import { sentence } from '../../format/units.ts';
import { linkTo } from '../../router.ts';
import { Icon } from '../icon.tsx';
import './problem-lines.css';

export interface Problem {
  /** Stays the same while the problem's numbers change. */
  readonly key: string;
  readonly tone: 'critical' | 'warning' | 'past';
  /** One sentence. The names in its quotes are shown bold. */
  readonly title: string;
  readonly when?: string | undefined;
  readonly cure?: ComponentChildren;
  /** The label of a button that opens the details, for a problem whose cures are there. */
  readonly opener?: string | undefined;
  /** Drawn only while the line is open. */
  readonly details: ComponentChildren;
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

function Line({
  problem: { tone, title, when, cure, opener, details },
}: {
  readonly problem: Problem;
}) {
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
      {isOpen && <div class="details">{details}</div>}
    </li>
  );
}

export function FixLink({ label, path, query }: Fix) {
  return (
    <a class="button" href={linkTo(path, query)}>
      {label}
    </a>
  );
}
