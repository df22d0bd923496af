/** Charts a topic's numeric values while its page is open. */
import { useSignal, useSignalEffect } from '@preact/signals';
import { useRef } from 'preact/hooks';
import { numbersOf } from '../format/numbers-of.ts';
import { textOf } from '../format/payload.ts';
import { History } from '../live/history.ts';
import type { Tail } from '../live/tail.ts';
import { Strip } from '../parts/strip.tsx';

const secondsShown = 300;
const colours = ['--inbound', '--outbound', '--third'];
const readable = new Intl.NumberFormat('en', { maximumSignificantDigits: 5 });

export function TopicNumbers({ tail }: { readonly tail: Tail }) {
  const history = useSignal<History<string> | null>(null);
  const names = useSignal<readonly string[]>([]);
  const version = useSignal(0);
  const seen = useRef(0);
  useSignalEffect(() => {
    const fresh = tail.messages.value.filter(({ number }) => number > seen.current).reverse();
    for (const { number, atMs, message } of fresh) {
      seen.current = number;
      const numbers = numbersOf(textOf(message.payload) ?? '');
      if (history.peek() === null && Object.keys(numbers).length > 0) {
        names.value = Object.keys(numbers);
        history.value = new History(names.peek(), secondsShown);
      }
      history.peek()?.add(atMs / 1000, name => numbers[name] ?? null);
    }
    if (fresh.length > 0) version.value = version.peek() + 1;
  });
  if (history.value === null) return null;
  return (
    <Strip
      title="Over time"
      isLast
      hasFractions
      record={history.value}
      version={version}
      span={secondsShown}
      format={value => readable.format(value)}
      lines={names.value.map((name, at) => ({ name, colour: colours[at], series: name }))}
    />
  );
}
