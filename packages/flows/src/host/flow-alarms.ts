/** The alarms of one flow. `critical` means that messages are being lost or that a person has to act. */
import type { Flow } from './flow.ts';

export interface FlowAlarm {
  readonly severity: 'warning' | 'critical';
  readonly message: string;
  /** Absent where the message itself says what to do. */
  readonly nextStep?: string;
}

/** A flow with less of its `bytesMax` free raises an alarm. */
const roomMin = 0.1;

export function* alarmsOf(flow: Flow): Generator<FlowAlarm> {
  const { name, state, error, room, waitingMessages, deadLetters, counts } = flow.status();
  const { monitor, dead } = flow.parts;
  const alarm = (isCritical: boolean, text: string, nextStep?: string): FlowAlarm => ({
    severity: isCritical ? 'critical' : 'warning',
    message: `flow ${name} ${text}`,
    ...(nextStep && { nextStep }),
  });
  if (state === 'gone') {
    if (waitingMessages > 0)
      yield alarm(false, `has left the configuration with ${waitingMessages} messages waiting`);
    return;
  }
  if (error !== null)
    yield alarm(state !== 'waiting', `${state === 'failed' ? 'has' : 'is'} ${state}: ${error}`);
  else if (state === 'paused' && waitingMessages > 0)
    yield alarm(false, 'was paused by an operator', `run "godwit ctl flow ${name} resume"`);
  if (monitor.isDropping) yield alarm(true, `drops messages (${counts.dropped} so far)`);
  else if (room < roomMin)
    yield alarm(room < 0.01, `is almost full: ${Math.floor(room * 100)}% of bytesMax is free`);
  const retry = `remove the cause that "godwit ctl dead ${name}" shows, and run "godwit ctl retry ${name}"`;
  if (dead.evicted > 0)
    yield alarm(true, `has lost its ${dead.evicted} oldest dead letters`, retry);
  else if (deadLetters > 0)
    yield alarm(
      false,
      `has ${deadLetters} dead ${deadLetters === 1 ? 'letter' : 'letters'}`,
      retry,
    );
}
