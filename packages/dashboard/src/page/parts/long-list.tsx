/**
 * A virtualised table that scrolls with the page. It renders only the visible rows and fetches only
 * their pages.
 */
import { systemClock, type Timer } from '@godwit/runtime';
import { useSignal } from '@preact/signals';
import type { ComponentChildren, RefObject } from 'preact';
import { useEffect, useMemo, useRef } from 'preact/hooks';
import { count, counted } from '../format/units.ts';
import { updates } from '../live/updates.ts';
import { useFittedColumns } from './fitted-columns.ts';
import './long-list.css';
import { type LoadRows, PagedRows, rowsOfPage } from './paged-rows.ts';
import { Failed } from './states.tsx';

export interface Column<T> {
  readonly title: string;
  /** The API's sort key for this column. */
  readonly sort?: string;
  readonly isNumber?: boolean;
  /** Left out on a phone. */
  readonly isMinor?: boolean;
  readonly cell: (row: T) => ComponentChildren;
}

export interface Order {
  readonly sort: string;
  readonly isDescending: boolean;
}

interface Props<T> {
  readonly label: string;
  /** The noun for one row, such as `client`. */
  readonly noun: string;
  readonly columns: readonly Column<T>[];
  /** Identifies the list and its order. A new value resets the table. */
  readonly list: string;
  readonly load: LoadRows<T>;
  /** The most rows that the broker returns. */
  readonly rowsMax?: number;
  readonly keyOf: (row: T) => string;
  readonly order?: Order | undefined;
  readonly onOrder?: (order: Order) => void;
  readonly empty: ComponentChildren;
}

/** Extra rows rendered above and below the visible ones. */
const spareRows = 8;

/** The pause between two refreshes. A list may walk through all sessions, so a large broker rests longer. */
function refreshMs(): number {
  const { sessions = 0, retainedMessages = 0 } = updates.latest.peek()?.now ?? {};
  return Math.max(4_000, (sessions + retainedMessages) / 10);
}

export function LongList<T>(props: Props<T>) {
  const { label, noun, list, load, rowsMax, keyOf, empty } = props;
  const rows = useMemo(() => new PagedRows(load, rowsMax), [list]);
  const { body, from, to } = useSight(rows);
  const table = useFittedColumns(list);
  const { length, total, error, isPartial } = rows;
  if (error !== undefined && length === undefined)
    return <Failed why={error} retry={rows.refresh} />;
  if (length === 0 && !isPartial) return <>{empty}</>;
  const columns = withHome(props.columns, rows.example);
  return (
    <>
      <p class="total quiet">
        {isPartial && 'Incomplete, because a home has not answered: '}
        {summary(length, total, noun)}
      </p>
      <div
        class="long-list"
        role="table"
        aria-label={label}
        aria-rowcount={total === undefined ? -1 : total + 1}
        style={{ '--count': length ?? 0 }}
        ref={table}
      >
        <Heads {...props} columns={columns} />
        <div class="rows" role="rowgroup" ref={body}>
          {rows.slice(from, to).map(([at, row]) => (
            <Row key={keyOf(row)} at={at} row={row} columns={columns} />
          ))}
        </div>
      </div>
    </>
  );
}

function summary(length: number | undefined, total: number | undefined, noun: string): string {
  if (length === undefined) return 'Loading…';
  if (total === undefined) return `More than ${counted(length - rowsOfPage, noun)}`;
  const all = counted(total, noun);
  return length < total ? `${all}, the first ${count(length)} in this order` : all;
}

interface Sight {
  /** The element that contains the rows. */
  readonly body: RefObject<HTMLDivElement | null>;
  readonly from: number;
  readonly to: number;
}

/** Tracks the rows in or near the viewport and refreshes them periodically. */
function useSight<T>(rows: PagedRows<T>): Sight {
  const body = useRef<HTMLDivElement>(null);
  const view = useSignal({ from: 0, to: 40 });
  useEffect(() => {
    let timer: Timer | undefined;
    const look = (): void => {
      const element = body.current;
      if (element === null) return;
      const { top } = element.getBoundingClientRect();
      const height = element.firstElementChild?.getBoundingClientRect().height || 40;
      const from = Math.max(0, Math.floor(-top / height) - spareRows);
      const to = Math.ceil((innerHeight - top) / height) + spareRows;
      if (from !== view.peek().from || to !== view.peek().to) view.value = { from, to };
      void rows.show(from, to);
    };
    const refresh = async (): Promise<void> => {
      if (!document.hidden) await rows.refresh();
      timer = systemClock.after(refreshMs(), () => void refresh());
    };
    look();
    timer = systemClock.after(refreshMs(), () => void refresh());
    addEventListener('scroll', look, { passive: true });
    addEventListener('resize', look);
    return () => {
      timer?.cancel();
      rows.stop();
      removeEventListener('scroll', look);
      removeEventListener('resize', look);
    };
  }, [rows, view]);
  return { body, ...view.value };
}

function Heads<T>({ columns, order, onOrder }: Props<T>) {
  return (
    <div class="heads" role="row" aria-rowindex={1}>
      {columns.map(({ title, sort, isNumber, isMinor }) => {
        const isSorted = sort !== undefined && order?.sort === sort;
        const direction = order?.isDescending ? 'descending' : 'ascending';
        // Numeric columns sort in descending order first.
        const next = isSorted ? !order?.isDescending : isNumber === true;
        return (
          <div
            key={title}
            role="columnheader"
            class={classOf(isNumber, isMinor)}
            aria-sort={isSorted ? direction : undefined}
          >
            {sort === undefined || onOrder === undefined ? (
              <span>{title}</span>
            ) : (
              <button type="button" onClick={() => onOrder({ sort, isDescending: next })}>
                {title}
              </button>
            )}
          </div>
        );
      })}
    </div>
  );
}

interface RowProps<T> {
  readonly at: number;
  readonly row: T;
  readonly columns: readonly Column<T>[];
}

function Row<T>({ at, row, columns }: RowProps<T>) {
  return (
    <div class="row" role="row" aria-rowindex={at + 2} style={{ '--at': at }}>
      {columns.map(({ title, isNumber, isMinor, cell }) => (
        <div key={title} role="cell" class={classOf(isNumber, isMinor)}>
          <span>{cell(row)}</span>
        </div>
      ))}
    </div>
  );
}

const homeOf = (row: unknown): number | undefined => (row as { home?: number } | undefined)?.home;

const homeColumn: Column<unknown> = {
  title: 'Home',
  isNumber: true,
  isMinor: true,
  cell: homeOf,
};

/** Adds the column "Home" if the rows name their homes, as `example` shows. */
export function withHome<C extends { readonly title: string }>(
  columns: readonly C[],
  example: unknown,
): readonly (C | Column<unknown>)[] {
  const isWanted = homeOf(example) !== undefined && columns[0].title !== homeColumn.title;
  return isWanted ? [...columns, homeColumn] : columns;
}

/** The CSS classes of a cell. */
export function classOf(isNumber = false, isMinor = false): string {
  return `${isNumber ? 'number' : ''} ${isMinor ? 'minor' : ''}`.trim();
}
