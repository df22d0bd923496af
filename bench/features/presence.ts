/** What presence and stamps cost, each beside the nearest thing that a user could do without them. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import type { BrokerOptions } from '@godwit/broker';
import { createBroker } from '@godwit/broker/node';
import { openEngine } from '@godwit/storage-local';
import { until } from '@godwit/testkit';
import {
  bytesOf,
  compare,
  connect,
  messages,
  payload,
  publish,
  stage,
  type Work,
} from '../support/feature-cost.ts';

/** Clients connect and lose their connections. Without presence, each reports that itself. */
function connects(hasPresence: boolean): Work {
  const [clock, open] = stage(
    hasPresence ? { presence: {} } : {},
    hasPresence ? '$presence/#' : 'state/#',
  );
  const firsts = Array.from({ length: 5000 }, (_, n) => {
    const [clientId, topic] = [`device-${n}`, `state/device-${n}`];
    if (hasPresence) return bytesOf({ ...connect, clientId });
    const state = { topic, payload, qos: 1, retain: true } as const;
    return Buffer.concat([
      bytesOf({ ...connect, clientId, will: state }),
      bytesOf({ ...publish, ...state, packetId: 1 }),
    ]);
  });
  return () => {
    for (const first of firsts) {
      open(first).destroy();
      clock.turn();
    }
    return firsts.length;
  };
}

/** Starts a broker on records that all say online, as after a crash. */
async function recovery(count: number): Promise<void> {
  const dataDir = mkdtempSync(join(tmpdir(), 'godwit-presence-'));
  const before = await createBroker({ engine: await openEngine(dataDir) });
  for (let n = 0; n < count; n += 1) {
    const record = JSON.stringify({
      online: true,
      clientid: `device-${n}`,
      connected_at: 0,
      ts: 0,
    });
    before.publish(`$presence/device-${n}`, record, { qos: 1, retain: true });
    if (n % 1000 === 0) await new Promise(setImmediate);
  }
  await before.close();
  const broker = await createBroker({ engine: await openEngine(dataDir), presence: {} });
  const [startMs, delay] = [performance.now(), monitorEventLoopDelay({ resolution: 1 })];
  const isOnline = (n: number): boolean =>
    Buffer.from(broker.inspector.retainedMessage(`$presence/device-${n}`)!.payload).includes(
      '"online":true',
    );
  let corrected = 0;
  delay.enable();
  await until(() => {
    while (corrected < count && !isOnline(corrected)) corrected += 1;
    return corrected === count;
  });
  const seconds = ((performance.now() - startMs) / 1000).toFixed(1);
  console.log(
    `${count} stale records: ${seconds} s; 99 % of the loop's turns within ${(delay.percentile(99) / 1e6).toFixed(0)} ms`,
  );
  await broker.close();
  rmSync(dataDir, { recursive: true });
}

const stamps: BrokerOptions = { topics: { stamp: [{ filter: 'site/#' }] } };
compare('presence, beside a will and a retained message', connects(true), connects(false));
compare(
  'a stamp, beside an onPublish hook',
  messages(stamps, 'site/a'),
  messages({ hooks: { onPublish() {} } }, 'site/a'),
);
compare(
  'another topic, beside no stamp rule',
  messages(stamps, 'other/a'),
  messages({}, 'other/a'),
);
await recovery(100_000);
