import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '@godwit/testkit';
import type { HomeAdmin } from './home-admin.ts';
import { HomeReports } from './home-reports.ts';

test('a home that has never answered raises an alarm only after 30 s', async () => {
  const clock = new VirtualClock();
  const answering = new Set([0]);
  const reports = new HomeReports({
    system: { clock },
    calls: { network: { homes: () => [0, 1, 2] } },
    reportAt: (home: number) =>
      answering.has(home) ? Promise.resolve({ alarms: [] }) : Promise.reject(new Error('silent')),
  } as unknown as HomeAdmin);
  const alarmed = async () => {
    await reports.list();
    return reports.alarms().map(({ home }) => home);
  };
  deepEqual(await alarmed(), []);
  await clock.advance(29_000);
  deepEqual(await alarmed(), []);
  await clock.advance(1000);
  deepEqual(await alarmed(), [1, 2]);
  answering.add(1);
  deepEqual(await alarmed(), [2]);
});
