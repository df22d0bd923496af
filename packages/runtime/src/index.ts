export { callGuarded, errorText, isThenable, warnOnce } from './call-guarded.ts';
export { afterRealTime, type Clock, plainClock, systemClock, type Timer } from './clock.ts';
export { beginInputBatch, endInputBatch } from './input-batch.ts';
export { editDistance, nearest } from './nearest.ts';
export { Portions } from './portions.ts';
export { type Random, systemIntegers, systemRandom } from './random.ts';
export { Serializer } from './serializer.ts';
export { sleep } from './sleep.ts';
export { timeoutAfter } from './timeout-after.ts';
