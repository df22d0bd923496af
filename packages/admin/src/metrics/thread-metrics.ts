/** The metrics of a server that runs on several threads, by the name of their counter. */
import { info, type MetricInfo } from './metric.ts';

export const threadMetrics: Readonly<Record<string, MetricInfo>> = {
  arrivalsTimedOut: info(
    'godwit_thread_arrivals_timed_out_total',
    'counter',
    'Connections that reached no home because their CONNECT did not arrive in time.',
  ),
  arrivalsRefused: info(
    'godwit_thread_arrivals_refused_total',
    'counter',
    'Connections that reached no home because of a limit on unfinished CONNECTs.',
  ),
  carriedClientsEvicted: info(
    'godwit_thread_clients_evicted_total',
    'counter',
    'Slow clients that a thread closed because it held 256 MiB of output from one home.',
  ),
  doorRestarts: info(
    'godwit_door_restarts_total',
    'counter',
    'Restarts of TLS and WebSocket threads (threads.doors) that died.',
  ),
};
