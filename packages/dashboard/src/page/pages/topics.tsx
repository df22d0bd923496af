/** Shows the topic tree with retained messages and live traffic. */
import { systemClock } from '@godwit/runtime';
import { useEffect, useMemo } from 'preact/hooks';
import type { TopicLevel } from '../api/answers.ts';
import { fromBase64, shortPayload } from '../format/payload.ts';
import { count, duration, rate } from '../format/units.ts';
import { Pulse } from '../live/pulse.ts';
import { TopicTree, type TreeRow } from '../live/topic-tree.ts';
import { updates } from '../live/updates.ts';
import { Icon } from '../parts/icon.tsx';
import { Empty, Failed, Loading } from '../parts/states.tsx';
import { linkTo } from '../router.ts';
import './topics.css';

/** The highest message rate per second that a browser keeps up with. */
const busyRate = 5_000;

export function Topics() {
  const pulse = useMemo(() => new Pulse(), []);
  const tree = useMemo(() => new TopicTree(pulse), [pulse]);
  const isBusy = useMemo(
    () => (updates.latest.peek()?.perSecond.messagesReceived ?? 0) > busyRate,
    [],
  );
  useEffect(() => {
    void tree.load('');
    if (!isBusy) void pulse.start().catch(() => {});
    return () => pulse.stop();
  }, [tree, pulse, isBusy]);
  const error = tree.error.value;
  const rows = tree.rows();
  return (
    <>
      <header class="head">
        <h1>Topics</h1>
        {isBusy && <p class="quiet">The message rate is too high to count here.</p>}
      </header>
      {error !== undefined && <Failed why={error} retry={() => tree.load('')} />}
      {rows === undefined && error === undefined && <Loading />}
      {rows?.length === 0 && (
        <Empty title="No retained messages and no traffic">
          A topic is here once something is published to it.
        </Empty>
      )}
      {rows !== undefined && rows.length > 0 && <Tree rows={rows} tree={tree} pulse={pulse} />}
    </>
  );
}

interface TreeProps {
  readonly rows: readonly TreeRow[];
  readonly tree: TopicTree;
  readonly pulse: Pulse;
}

function Tree({ rows, tree, pulse }: TreeProps) {
  return (
    <table class="tree">
      <thead>
        <tr>
          <th scope="col">Topic</th>
          <th scope="col">Last value</th>
          <th scope="col" class="number minor">
            Age
          </th>
          <th scope="col" class="number minor">
            Retained
          </th>
          <th scope="col" class="number">
            Messages
          </th>
        </tr>
      </thead>
      <tbody>
        {rows.map(row =>
          row.kind === 'more' ? (
            <tr key={`${row.prefix}…`}>
              <td colSpan={5} style={{ '--depth': row.depth }}>
                <button type="button" class="plain" onClick={() => void tree.load(row.prefix)}>
                  More of {row.prefix || 'these'}
                </button>
              </td>
            </tr>
          ) : (
            <Level key={row.path} {...row} tree={tree} pulse={pulse} />
          ),
        )}
      </tbody>
    </table>
  );
}

type LevelProps = Extract<TreeRow, { kind: 'level' }> & Omit<TreeProps, 'rows'>;

function Level({ path, depth, level, tree, pulse }: LevelProps) {
  const { name, below, message } = level;
  const prefix = `${path}/`;
  const isOpen = tree.isOpen(prefix);
  const shown = name || '(empty)';
  const isParent = below > 0 || pulse.after(prefix).length > 0;
  const isTopic = message !== null || pulse.of(path)?.payload !== undefined;
  const leaf = isOpen || isTopic ? undefined : onlyLeaf(path, level, pulse);
  return (
    <tr>
      <td style={{ '--depth': depth }}>
        {isParent && (
          <button
            type="button"
            class="plain"
            aria-expanded={isOpen}
            onClick={() => void tree.toggle(prefix)}
          >
            <Icon name="next" size={14} />
            {shown}
          </button>
        )}
        {isTopic && <a href={linkTo('/topic', { name: path })}>{isParent ? 'value' : shown}</a>}
        {leaf !== undefined && (
          <a href={linkTo('/topic', { name: leaf })}>{leaf.slice(path.length)}</a>
        )}
      </td>
      <Now
        path={leaf ?? path}
        message={leaf === undefined ? message : (level.only ?? null)}
        total={below}
        pulse={pulse}
      />
    </tr>
  );
}

/** The topic below `path`, retained or live, if there is exactly one. */
function onlyLeaf(path: string, { below, only }: TopicLevel, pulse: Pulse): string | undefined {
  let live = path;
  for (let names = pulse.after(`${live}/`); names.length > 0; names = pulse.after(`${live}/`)) {
    if (names.length > 1 || pulse.of(live)?.payload !== undefined) return undefined;
    live += `/${names[0]}`;
  }
  if (live === path) return only?.topic;
  return below === 0 || only?.topic === live ? live : undefined;
}

interface NowProps {
  readonly path: string;
  readonly message: TopicLevel['message'];
  readonly total: number;
  readonly pulse: Pulse;
}

/** The cells that change each second. */
function Now({ path, message, total, pulse }: NowProps) {
  pulse.version.value;
  const beat = pulse.of(path);
  const payload = beat?.payload ?? fromBase64(message?.previewBase64 ?? '');
  const atSeconds = beat?.atSeconds || message?.setAtSeconds || 0;
  return (
    <>
      <td class="value">{shortPayload(payload)}</td>
      <td class="number minor">
        {atSeconds > 0 && duration(systemClock.wallMs() / 1000 - atSeconds)}
      </td>
      <td class="number minor">{total > 0 && count(total)}</td>
      <td class={beat?.rate ? 'number' : 'number quiet'}>{rate(beat?.rate ?? 0)}/s</td>
    </>
  );
}
