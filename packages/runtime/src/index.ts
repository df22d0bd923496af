export { type Clock, systemClock, type Timer } from './clock.ts';
export { Portions } from './portions.ts';
export { type Random, systemRandom } from './random.ts';
export { timeoutAfter } from './timeout-after.ts';
