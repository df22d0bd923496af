import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { TrafficMeter, trafficIn } from './traffic-meter.ts';

test('the traffic of all interfaces but loopback counts, in both directions', () => {
  const table = `Inter-|   Receive |  Transmit
 face |bytes    packets errs drop fifo frame compressed multicast|bytes    packets
    lo: 50000 7 0 0 0 0 0 0 50000 7 0 0 0 0 0 0
  eth0:  1000 7 0 0 0 0 0 0   200 7 0 0 0 0 0 0
  eth1:30 7 0 0 0 0 0 0 4 7 0 0 0 0 0 0
`;
  deepEqual(trafficIn(table), [1030, 204]);
});

/** @param seconds has an `l` for each second with a late ping */
function measured(seconds: string, rates: readonly number[], stepMs = 1000) {
  let total = 0;
  const meter = new TrafficMeter(() => [0, total]);
  return Array.from(seconds, (sign, at) => {
    total += rates[at] ?? 1;
    return meter.measure(sign === 'l', at * stepMs)?.[1];
  }).at(-1);
}

test('the rates begin after the first late ping, and a burst counts for the next second too', () => {
  deepEqual(measured('.l..l...', [99, 99, 2, 8, 4, 2, 10, 2]), {
    usual: 4,
    peak: 10,
    whileLate: 4,
    burst: 8,
  });
  deepEqual(measured('ll', [0, 8], 2000), { usual: 4, peak: 4, whileLate: 4, burst: 4 });
  deepEqual(measured('.l.', []), undefined);
});

test('a late ping counts for 30 s', () => {
  deepEqual(measured(`ll${'.'.repeat(29)}`, [0, 8]), { usual: 1, peak: 8, burst: 8, whileLate: 8 });
  deepEqual(measured(`ll${'.'.repeat(30)}`, [0, 8]), undefined);
});
