/** The alarms of flows. `critical` means that messages are being lost or that a person has to act. */
import type { FlowReport } from './flow.ts';

/** The facts of each code. */
interface Facts {
  'flow-all-paused': Record<string, never>;
  'flow-gone': { flow: string; count: number };
  'flow-error': { flow: string; state: string; error: string };
  'flow-paused': { flow: string };
  'flow-dropping': { flow: string; count: number };
  /** `percent` is the used part of `bytesMax`. */
  'flow-almost-full': { flow: string; percent: number };
  'flow-dead-letters': { flow: string; count: number };
  'flow-dead-letters-lost': { flow: string; count: number };
  'flow-target-lost': { flow: string; count: number };
  'flow-holds-home': { flow: string; home: string; count: number };
}

export interface FlowAlarm {
  readonly code?: keyof Facts;
  readonly facts?: Readonly<Facts[keyof Facts]>;
  readonly severity: 'warning' | 'critical';
  readonly message: string;
  /** Absent where the message itself says what to do. */
  readonly nextStep?: string;
}

/** A flow with less of its `bytesMax` free raises an alarm. */
const roomMin = 0.1;

const copyCause = 'the data was copied, restored or moved';
const copyStep =
  'run "godwit ctl flows continue" if this broker replaces the original, or "godwit ctl flows new" if it is a copy';
export const copyAdvice: string = `${copyCause}; ${copyStep}`;

const wordings: { readonly [Code in keyof Facts]: (facts: Facts[Code]) => FlowAlarm } = {
  'flow-all-paused': () => ({
    severity: 'critical',
    message: `all flows are paused: ${copyCause}`,
    nextStep: copyStep,
  }),
  'flow-gone': ({ flow, count }) => ({
    severity: 'warning',
    message: `flow "${flow}" has left the configuration with ${counted(count, 'message')} waiting`,
  }),
  'flow-error': ({ flow, state, error }) => ({
    severity: state === 'waiting' ? 'warning' : 'critical',
    message: `flow "${flow}" ${state === 'failed' ? 'has' : 'is'} ${state}: ${error}`,
  }),
  'flow-paused': ({ flow }) => ({
    severity: 'warning',
    message: `flow "${flow}" was paused by an operator`,
    nextStep: `run "godwit ctl flow ${flow} resume"`,
  }),
  'flow-dropping': ({ flow, count }) => ({
    severity: 'critical',
    message: `flow "${flow}" drops messages (${count.toLocaleString('en')} so far)`,
  }),
  'flow-almost-full': ({ flow, percent }) => ({
    severity: percent >= 100 ? 'critical' : 'warning',
    message: `flow "${flow}" is ${percent >= 100 ? 'full' : 'almost full'}: ${100 - percent}% of bytesMax is free`,
  }),
  'flow-dead-letters': ({ flow, count }) => ({
    severity: 'warning',
    message: `flow "${flow}" has ${counted(count, 'dead letter')}`,
    nextStep: retryStep(flow),
  }),
  'flow-dead-letters-lost': ({ flow, count }) => ({
    severity: 'critical',
    message: `flow "${flow}" has lost ${count.toLocaleString('en')} of its oldest dead letters`,
    nextStep: retryStep(flow),
  }),
  'flow-target-lost': ({ flow, count }) => ({
    severity: 'critical',
    message: `the target of flow "${flow}" has lost up to ${counted(count, 'message')} that it had acknowledged`,
    nextStep: `check the target's persistence and replication, unless it was restored from a backup; "godwit ctl flow ${flow} resume" ends this alarm`,
  }),
  'flow-holds-home': ({ flow, home, count }) => ({
    severity: 'warning',
    message: `home ${home} cannot leave, because flow "${flow}" has ${counted(count, 'undelivered message')} there`,
    nextStep: `let the flow deliver its backlog, and retry or delete its dead letters; "godwit ctl flow ${flow}" shows both`,
  }),
};

export function flowAlarm<Code extends keyof Facts>(code: Code, facts: Facts[Code]): FlowAlarm {
  return { ...wordings[code](facts), code, facts };
}

export function* alarmsOf(report: FlowReport): Generator<FlowAlarm> {
  const { name: flow, state, error, room, waitingMessages, deadLetters, counts } = report.status;
  const { isDropping, lostAtTarget, evictedLetters } = report;
  if (state === 'gone') {
    if (waitingMessages > 0) yield flowAlarm('flow-gone', { flow, count: waitingMessages });
    return;
  }
  if (error !== null) yield flowAlarm('flow-error', { flow, state, error });
  else if (state === 'paused' && waitingMessages > 0) yield flowAlarm('flow-paused', { flow });
  if (isDropping) yield flowAlarm('flow-dropping', { flow, count: counts.dropped });
  else if (room < roomMin)
    yield flowAlarm('flow-almost-full', { flow, percent: 100 - Math.floor(room * 100) });
  if (lostAtTarget > 0) yield flowAlarm('flow-target-lost', { flow, count: lostAtTarget });
  if (evictedLetters > 0)
    yield flowAlarm('flow-dead-letters-lost', { flow, count: evictedLetters });
  else if (deadLetters > 0) yield flowAlarm('flow-dead-letters', { flow, count: deadLetters });
}

function retryStep(flow: string): string {
  return `remove the cause that "godwit ctl dead ${flow}" shows, and run "godwit ctl retry ${flow}"`;
}

function counted(count: number, noun: string): string {
  return `${count.toLocaleString('en')} ${noun}${count === 1 ? '' : 's'}`;
}
