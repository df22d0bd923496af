/**
 * Names for Godwit's own packages. They may change in any release.
 * The broker's main entry loads this entry, so it must not use Node's modules.
 */
export { BoundedMap } from './bounded-map.ts';
export { gatherStatus } from './call-guarded.ts';
export {
  closedAfterTls,
  noSpareFiles,
  sentNothing,
  spokenProtocol,
  triedText,
  withProtocolUnlessHttp,
  withSpokenProtocol,
} from './first-bytes.ts';
export { guardFormulas, unguardFormulas } from './formula-guard.ts';
export { Pace } from './pace.ts';
export { plainIntegers } from './random.ts';
export { atOnce, inTurns, type Steps } from './steps.ts';
export { isTimeField, strftime } from './strftime.ts';
export { waitAtMost } from './wait-at-most.ts';
export { worstAlarm } from './worst-alarm.ts';
export { writtenPort } from './written-port.ts';
