/** Shows a live trace of one client's packets on request. */
import { systemClock } from '@godwit/runtime';
import { useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import type { ClientRef } from '../../api/answers.ts';
import { streamUrl } from '../../api/request.ts';
import { clockTime } from '../../format/times.ts';
import { useStream } from '../../live/stream.ts';
import './client-trace.css';
import type { TracedPacket } from '@godwit/broker';

interface Traced extends Pick<TracedPacket, 'direction' | 'packet'> {
  readonly number: number;
  readonly time: string;
}

/** A trace slows the broker down, so a forgotten one ends after this time. */
const seconds = 3_600;
const packetsMax = 100_000;
const shownMax = 200;

export function ClientTrace({ clientId, mountPoint }: ClientRef) {
  const isOn = useSignal(false);
  const packets = useSignal<readonly Traced[]>([]);
  const on = isOn.value;
  const isDown = useStream(
    on
      ? streamUrl('get /trace', { clientId, mountPoint, packets: packetsMax, seconds })
      : undefined,
    ['received', 'sent'],
    (data, direction) => {
      const number = (packets.value[0]?.number ?? 0) + 1;
      const traced = { ...data, direction, number } as Traced;
      packets.value = [traced, ...packets.value].slice(0, shownMax);
    },
  );
  useEffect(() => {
    const timer = systemClock.after(seconds * 1000, () => {
      isOn.value = false;
    });
    return () => timer.cancel();
  }, [on]);
  const toggle = (): void => {
    if (!on) packets.value = [];
    isOn.value = !on;
  };
  return (
    <section>
      <div class="section-head">
        <h2>Packets</h2>
        <button type="button" aria-pressed={on} onClick={toggle}>
          {on ? 'Stop' : 'Watch'}
        </button>
      </div>
      {isDown && (
        <p class="caution">Packets are being missed. The page keeps trying to get them.</p>
      )}
      {packets.value.length === 0 ? (
        <p class="quiet">
          {on ? 'None yet.' : 'See each packet that it sends and gets, for up to an hour.'}
        </p>
      ) : (
        <ol class="packets" aria-label="Packets, the newest first">
          {packets.value.map(({ number, time, direction, packet: { type, ...fields } }) => (
            <li key={number}>
              <time class="quiet">{clockTime(Date.parse(time))}</time>
              <span class={direction}>
                {direction === 'received' ? 'from client' : 'to client'}
              </span>
              <b>{String(type)}</b>
              <code>{fieldsText(fields)}</code>
            </li>
          ))}
        </ol>
      )}
    </section>
  );
}

function fieldsText(fields: Readonly<Record<string, unknown>>): string {
  return Object.entries(fields)
    .filter(([, value]) => value !== undefined && value !== false && value !== null)
    .map(([name, value]) => `${name}: ${typeof value === 'string' ? value : JSON.stringify(value)}`)
    .join('  ');
}
