import { deepEqual, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '@godwit/runtime';
import { HomeLogs } from './home-logs.ts';
import { NatsLog } from './nats-log.ts';

test('a log whose leader is silent does not keep the others on a bad server', async t => {
  const timeout = new Error('timeout');
  const replicas = [
    { name: 'stale', current: false },
    { name: 'good', current: true },
  ];
  t.mock.method(NatsLog.prototype, 'placement', async function (this: NatsLog) {
    if (this.name.includes('silent')) throw timeout;
    return { leader: 'bad', replicas };
  });
  const move = t.mock.method(NatsLog.prototype, 'moveLeader', async () => {});
  const prefer = t.mock.fn();
  const servers = { prefer, leaderCost: (name: string) => Number(name === 'bad') };
  const logsOf = (subject: string) => new HomeLogs(servers as never, systemClock, subject);
  deepEqual(await logsOf('plant').placeLeaders(['silent', 'state'], 'own'), {
    leaders: ['good'],
    behind: ['stale'],
    error: timeout,
  });
  deepEqual([move.mock.callCount(), prefer.mock.calls[0].arguments], [2, ['good']]);
  await rejects(logsOf('silent').placeLeaders(['state'], 'own'), timeout);
});
