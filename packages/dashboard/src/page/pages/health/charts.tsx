/** The overview's charts: the live minutes, or the broker's hour, day or week, with its alarms marked. */
import type { SeriesName } from '@godwit/admin/internal';
import { useSignal } from '@preact/signals';
import { useEffect, useMemo } from 'preact/hooks';
import { call } from '../../api/request.ts';
import { bytes, count, latency, rate } from '../../format/units.ts';
import { LongHistory } from '../../live/long-history.ts';
import { useResource } from '../../live/resource.ts';
import { updates } from '../../live/updates.ts';
import { Choice } from '../../parts/choice.tsx';
import { Failed } from '../../parts/states.tsx';
import { type Line, Strip } from '../../parts/strip.tsx';
import { place, refine } from '../../router.ts';

const line = (name: string, colour: string, series: SeriesName): Line => ({ name, colour, series });

const perSecond = (value: number): string => `${rate(value)}/s`;

const strips: readonly {
  readonly title: string;
  readonly format: (value: number) => string;
  readonly hasSteps?: boolean;
  readonly lines: readonly Line[];
}[] = [
  {
    title: 'Messages',
    format: perSecond,
    lines: [
      line('received', '--inbound', 'received'),
      line('sent', '--outbound', 'sent'),
      line('dropped', '--bad', 'dropped'),
    ],
  },
  {
    title: 'Connections',
    format: count,
    lines: [line('open', '--inbound', 'connections')],
  },
  {
    title: 'Latency',
    format: latency,
    hasSteps: true,
    lines: [
      { ...line('median', '--inbound', 'delivery50'), isSparse: true },
      { ...line('99 %', '--third', 'delivery99'), isSparse: true },
      { ...line('disk, 99 %', '--outbound', 'storage99'), isSparse: true },
    ],
  },
  {
    title: 'Traffic',
    format: value => `${bytes(value)}/s`,
    lines: [line('in', '--inbound', 'bytesIn'), line('out', '--outbound', 'bytesOut')],
  },
  {
    title: 'Undelivered',
    format: count,
    lines: [line('waiting', '--outbound', 'queued'), line('in flight', '--third', 'inflight')],
  },
  {
    title: 'Event loop',
    format: latency,
    hasSteps: true,
    lines: [line('median', '--inbound', 'loop50'), line('99 %', '--third', 'loop99')],
  },
];

/** The number of charts that are always shown. The others appear on demand. */
const mainStrips = 2;

const seconds = { live: 300, hour: 3_600 };
const spans = [
  ['live', '5 min'],
  ['hour', 'Hour'],
  ['day', 'Day'],
  ['week', 'Week'],
] as const;

export function Charts({ uptimeSeconds }: { readonly uptimeSeconds: number | undefined }) {
  // The default span is the shortest one that covers the broker's uptime, but at most a day.
  const usual = useMemo(
    () => (['live', 'hour'] as const).find(one => (uptimeSeconds ?? 0) <= seconds[one]) ?? 'day',
    [uptimeSeconds === undefined],
  );
  const { query } = place.value;
  const span = spans.find(([one]) => one === query.get('span'))?.[0] ?? usual;
  const showsAll = query.has('charts');
  const period = span === 'live' ? 'hour' : span;
  const { data, error } = useResource(
    period,
    signal => call('get /stats/history', { query: { period }, signal }),
    period === 'hour' ? 10_000 : 60_000,
  );
  const long = useMemo(() => new LongHistory(), [period]);
  const version = useSignal(0);
  useEffect(() => {
    if (data) long.set(data);
    version.value += 1;
  }, [data]);
  const source =
    span === 'live'
      ? { record: updates.history, version: updates.version }
      : { record: long, version };
  return (
    <section class="charts" aria-label="Charts">
      <div class="section-head">
        <Choice
          label="Time shown"
          options={spans}
          value={span}
          onChoice={value => refine({ span: value })}
        />
        <label class="inline quiet small">
          <input
            type="checkbox"
            checked={showsAll}
            onChange={() => refine({ charts: !showsAll })}
          />
          More charts
        </label>
      </div>
      {error && span !== 'live' && <Failed why={error} />}
      {strips.slice(0, showsAll ? undefined : mainStrips).map(strip => (
        <Strip
          key={strip.title}
          {...strip}
          {...source}
          marks={long.marks}
          isLast
          // The history of a young broker fills the width too.
          span={span === 'live' ? seconds.live : Number.POSITIVE_INFINITY}
        />
      ))}
    </section>
  );
}
