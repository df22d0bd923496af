import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { TrafficMeter, trafficIn } from './traffic-meter.ts';

test('the traffic of all interfaces but loopback counts, in both directions', () => {
  const table = `Inter-|   Receive |  Transmit
 face |bytes    packets errs drop fifo frame compressed multicast|bytes    packets
    lo: 50000 7 0 0 0 0 0 0 50000 7 0 0 0 0 0 0
  eth0:  1000 7 0 0 0 0 0 0   200 7 0 0 0 0 0 0
  eth1:30 7 0 0 0 0 0 0 4 7 0 0 0 0 0 0
`;
  equal(trafficIn(table), 1234);
});

test('the rate is the average of five seconds, and begins anew after a break', () => {
  const totals = [100, 160, 160, 160, 160, 160, 160, 900, 907];
  const meter = new TrafficMeter(() => totals.shift()!);
  deepEqual(
    Array.from('+++++++-++', sign => meter.measure(sign === '+')),
    [undefined, 60, 30, 20, 15, 12, 0, undefined, undefined, 7],
  );
});
