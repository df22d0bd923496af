/** The part of the remotes' contract about slow lines. The flow's clock skips the time of each segment. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { Fixture } from '@godwit/testkit/fixture';
import { startFlow } from './running-flow.ts';
import { SkippingClock } from './skipping-clock.ts';
import { SlowLine } from './slow-line.ts';
import { numberOf, type RemoteUnderTest, range, type TestRemote } from './test-remote.ts';

/** A payload of about this size that cannot be compressed much. */
export function paddedPayload(n: number, bytes: number): string {
  return JSON.stringify({ n, pad: randomBytes(bytes).toString('base64url').slice(0, bytes) });
}

/** `holdMs` imitates a rate limit that delays instead of refusing, as the quotas of Kafka do. */
const lines = [
  { title: 'a line of 64 kbit/s', bytesPerSecond: 8000, holdMs: 0, early: 0 },
  { title: 'a rate limit of 64 kB in 10 s', bytesPerSecond: 1e6, holdMs: 10_000, early: 0 },
];
/**
 * The `early` messages pass before the limit takes hold, so the flow expects a fast line. Where one
 * request carries the whole backlog, the flow learns better only from a timeout.
 */
const surprise = { ...lines[1], title: 'a rate limit that begins late', early: 2 };

export function lineContract(kind: RemoteUnderTest, remote: () => TestRemote): void {
  const skip = kind.server === true ? false : kind.server.lacks;
  const own = kind.name === 'http' ? [...lines, surprise] : lines;
  for (const { title, bytesPerSecond, holdMs, early } of own) {
    test(`a backlog passes ${title} once, and without an outage`, { skip }, async t => {
      const fixture = new Fixture(t);
      const { place, stored } = await remote().target(`line_${holdMs + early}`);
      const clock = new SkippingClock();
      let quotaBytes = 64_000;
      const pass = (ms: number): void => {
        const isOver = line.sentBytes > quotaBytes;
        if (isOver) quotaBytes += 64_000;
        clock.skip(isOver ? ms + holdMs : ms);
      };
      const [line, url] = await SlowLine.before(fixture, remote().url, { bytesPerSecond, pass });
      const flow = fixture.own(await startFlow({ ...remote(), url }, place, {}, clock));
      const payloads = range(1, 50).map(n => paddedPayload(n, 8000));
      await flow.publish(payloads.slice(0, early));
      await flow.until(({ counts }) => counts.done === early);
      // Without a pause, the first write may have only a small part of the backlog.
      if (early === 0) await flow.flows.setPaused('f', true);
      await flow.publish(payloads.slice(early));
      if (early === 0) await flow.flows.setPaused('f', false);
      await flow.until(
        ({ waitingMessages, lastError }) => waitingMessages === 0 || lastError !== null,
      );
      assert.partialDeepStrictEqual(flow.status(), { lastError: null, deadLetters: 0 });
      assert.deepEqual(
        (await stored()).map(numberOf).sort((a, b) => a - b),
        range(1, 50),
      );
      assert.ok(line.sentBytes > 300_000 && line.sentBytes < 480_000, `${line.sentBytes} bytes`);
    });
  }
}
