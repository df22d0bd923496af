export { isCalendarDay } from './calendar-day.ts';
export { callGuarded, errorText, isThenable, warnOnce } from './call-guarded.ts';
export {
  afterRealTime,
  type Clock,
  type DatelessClock,
  plainClock,
  systemClock,
  type Timer,
} from './clock.ts';
export { diskSpace } from './disk-space.ts';
export { beginInputBatch, endInputBatch } from './input-batch.ts';
export { editDistance, nearest } from './nearest.ts';
export { Portions } from './portions.ts';
export { type Random, systemIntegers, systemRandom } from './random.ts';
export { Serializer } from './serializer.ts';
export { shellWord } from './shell-word.ts';
export { sleep } from './sleep.ts';
export { timeoutAfter } from './timeout-after.ts';
export { urlCredentials } from './url-credentials.ts';
