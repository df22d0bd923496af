import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '@godwit/testkit';
import { GrowingWindow } from './growing-window.ts';

/** Sends 2,000 messages at once. Returns how long they took, and the most that were in flight. */
async function burst(qos: 1 | 2, roundTripMs: (sent: number) => number) {
  const clock = new VirtualClock();
  const startMs = clock.monotonicMs();
  const result = { ms: 0, inFlightMax: 0 };
  let [sent, inFlight] = [0, 0];
  const pump = (): void => {
    while (sent < 2_000 && window.hasRoom(inFlight, qos === 2 ? inFlight : 0)) {
      sent += 1;
      inFlight += 1;
      result.inFlightMax = Math.max(result.inFlightMax, inFlight);
      clock.after(roundTripMs(sent), () => {
        inFlight -= 1;
        result.ms = clock.monotonicMs() - startMs;
        window.onAcknowledged();
        pump();
      });
    }
  };
  const window = new GrowingWindow(clock, pump);
  pump();
  await clock.advance(60_000);
  assert.deepEqual([sent, inFlight], [2_000, 0]);
  return result;
}

test('a burst to a distant server takes little more than one round trip', async () => {
  assert.deepEqual(await burst(1, () => 100), { ms: 130, inFlightMax: 2_000 });
});

test('a nearby server keeps the window at 20, even if it stalls later', async () => {
  assert.equal((await burst(1, sent => (sent > 1_000 ? 100 : 1))).inFlightMax, 20);
});

test('QoS 2 keeps the window at 20', async () => {
  assert.equal((await burst(2, () => 100)).inFlightMax, 20);
});
