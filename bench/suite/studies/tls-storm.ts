/** The latency of connected TLS clients while other clients do nothing but handshakes. */
import { availableParallelism } from 'node:os';
import type { Broker } from '../../support/broker-process.ts';
import { load, spawnLoad, transportArgs } from '../../support/measurement.ts';
import { canPin } from '../../support/pinning.ts';
import { type Findings, type Study, type StudyOptions, withBroker } from '../study.ts';

/** The broker may use every processor, since handshake threads need a second one. */
const under = canPin ? ['taskset', '-c', `0-${availableParallelism() - 1}`] : [];

function run(broker: Broker, { times }: StudyOptions): Promise<Findings> {
  return withBroker(
    broker,
    async running => {
      const server = transportArgs('mqtts', running.port);
      const pairs = ['pair', '-n', '10', '-r', '1000', ...server];
      const calm = await load(pairs, running, times);
      const seconds = String(times.warmUpSeconds + times.seconds + 1);
      const storm = ['connect', '--warmup', '0', '-d', seconds, ...server];
      const [stormy, report] = await Promise.all([
        load(pairs, running, times),
        spawnLoad(storm, running.port, { nice: 10 }),
      ]);
      return {
        'calm: p99 ms': calm.p99 / 1000,
        'storm: p50 ms': stormy.p50 / 1000,
        'storm: p99 ms': stormy.p99 / 1000,
        'handshakes a second': report.mode === 'connect' ? report.result.connectRate : 0,
      };
    },
    { under, transport: 'mqtts' },
  );
}

export const tlsStorm: Study = {
  name: 'tls-storm',
  title: '10 TLS pairs, while 64 clients connect and leave without pause',
  parts: [{ name: 'storm', run }],
};
