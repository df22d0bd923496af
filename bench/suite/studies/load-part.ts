/** A part of a study that is one run of the load, looked at from all sides. */
import type { Broker } from '../../support/broker-process.ts';
import { runLoad, type Times } from '../../support/measurement.ts';
import {
  type Findings,
  memoryOf,
  type StudyOptions,
  type StudyPart,
  withBroker,
} from '../study.ts';

export interface LoadPart {
  readonly name: string;
  /** Arguments of `godwit bench` for a mode with messages. */
  readonly args: readonly string[];
  readonly seconds: number;
}

export function loadPart({ name, args, seconds }: LoadPart): StudyPart {
  const run = async (broker: Broker, { isQuick }: StudyOptions): Promise<Findings> => {
    const times: Times = { warmUpSeconds: 1, seconds: isQuick ? 1 : seconds };
    const report = await withBroker(broker, one => runLoad([...args, '-V', '311'], one, times));
    if (report.mode === 'connect' || report.mode === 'idle') throw new Error(`mode ${report.mode}`);
    const { receivedRate, receivedBytesRate, latency, checked, company, usage } = report.result;
    return {
      [`${name}: msgs/s`]: receivedRate,
      [`${name}: MB/s`]: receivedBytesRate / 1e6,
      [`${name}: CPU µs`]: usage.server?.usEach ?? Number.NaN,
      [`${name}: p50 ms`]: (latency?.p50Us ?? Number.NaN) / 1000,
      [`${name}: p99 ms`]: (latency?.p99Us ?? Number.NaN) / 1000,
      [`${name}: lost`]: checked.lost,
      ...(args.includes('--slow') && { [`${name}: slow readers cut off`]: company.slowClosed }),
      ...memoryOf(report, name),
    };
  };
  return { name, run };
}
