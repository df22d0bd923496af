/** The broker's per-second statistics stream, shared by all pages. */

import { chartSeries, type SeriesName, seriesNames } from '@godwit/admin/internal';
import { systemClock } from '@godwit/runtime';
import { computed, effect, type ReadonlySignal, signal } from '@preact/signals';
import type { Sample } from '../api/answers.ts';
import { api } from '../api/api.ts';
import { streamUrl } from '../api/request.ts';
import { mayRead } from '../session.ts';
import { History } from './history.ts';

const secondsMax = 300;
const retryMs = 3_000;
/** A longer pause between samples is drawn as a gap. */
const gapSeconds = 5;

interface Updates {
  /** Whether the statistics stream is connected. */
  readonly isLive: ReadonlySignal<boolean>;
  /** The stream has failed and has not come back. */
  readonly isLost: ReadonlySignal<boolean>;
  /** Counts how often the stream has opened again, after an outage or a time in the background. */
  readonly returns: ReadonlySignal<number>;
  /** The latest sample; undefined until one arrives. */
  readonly latest: ReadonlySignal<Sample | undefined>;
  /** The samples of the last five minutes, from the broker's history and this page's stream. */
  readonly history: History<SeriesName>;
  /** Changes with the history. */
  readonly version: ReadonlySignal<number>;
}

const history = new History(seriesNames, secondsMax);
const version = signal(0);
const isLive = signal(false);
const isLost = signal(false);
const returns = signal(0);
const latest = signal<Sample | undefined>(undefined);

export const updates: Updates = { isLive, isLost, returns, latest, history, version };

function take(samples: readonly Sample[]): void {
  for (const sample of samples) {
    const seconds = sample.atMs / 1000;
    const last = history.times.at(-1) ?? seconds;
    if (seconds - last > gapSeconds) history.add(last + 1, () => null);
    history.add(seconds, name => chartSeries[name](sample));
  }
  latest.value = samples.at(-1) ?? latest.peek();
  version.value += 1;
}

const isShown = signal(!document.hidden);
addEventListener('visibilitychange', () => {
  isShown.value = !document.hidden;
});

/** Stream only while the page is visible, to spare the broker and the browser's few connections. */
const isWanted = computed(() => mayRead.value && isShown.value);

/** Streams that were refused. */
const refusals = signal(0);

effect(() => {
  refusals.value;
  if (!isWanted.value) return;
  const stream = new EventSource(streamUrl('get /stats/live'));
  let isPastThere = Promise.resolve();
  stream.addEventListener('open', () => {
    if (isLive.value || isLost.value) returns.value += 1;
    isLive.value = true;
    isLost.value = false;
    // Fetch the samples from before this stream opened.
    isPastThere = api.stats().then(
      ({ items }) => take(items),
      () => {},
    );
  });
  stream.addEventListener('error', () => {
    isLive.value = false;
    isLost.value = true;
    // EventSource retries by itself, except after an HTTP error, as from a proxy without a broker.
    if (stream.readyState !== EventSource.CLOSED) return;
    systemClock.after(retryMs, () => {
      refusals.value += 1;
    });
  });
  stream.addEventListener('stats', ({ data }) => {
    void isPastThere.then(() => take([JSON.parse(data)]));
  });
  return () => stream.close();
});
