/**
 * Watches both directions with one deadline on the monotonic clock. The deadline moves only when it
 * is reached, so traffic costs two timestamps and no timer.
 */
import * as packetType from '@godwit/protocol/packet-types';
import type { Clock, Timer } from '@godwit/runtime';
import { MqttError } from '../errors.ts';
import { pingAnswerMsMax } from '../limits.ts';
import type { Link } from './link.ts';

export interface KeepAlive {
  /** Records that the server has sent something. */
  received(): void;
  /** Pings now, because the timer may have missed a suspension of the machine. */
  wake(): void;
  cancel(): void;
}

/** Starts keep alive on a connection. `intervalMs` is the agreed interval, above 0. */
export function keepAlive(clock: Clock, intervalMs: number, connection: Link): KeepAlive {
  let receivedAt = clock.monotonicMs();
  /** The deadline for the answer to PINGREQ; 0 if no answer is due. */
  let answerBy = 0;
  const received = (): void => {
    receivedAt = clock.monotonicMs();
    answerBy = 0;
  };
  const ping = (): void => {
    if (answerBy || !timer) return;
    timer.cancel();
    connection.send({ type: packetType.pingreq });
    answerBy = clock.monotonicMs() + Math.min(intervalMs, pingAnswerMsMax);
    watch();
  };
  /** Waits for the deadline, then pings or times out. */
  const watch = (): void => {
    if (!timer) return;
    const deadline = answerBy || Math.min(connection.outbox.writtenAt, receivedAt) + intervalMs;
    const leftMs = Math.ceil(deadline - clock.monotonicMs());
    if (leftMs > 0) timer = clock.after(leftMs, watch);
    // [MQTT-3.1.2-20] The client pings when either side has been silent for the interval.
    else if (!answerBy) ping();
    else {
      // If this process was blocked, PINGRESP may still be waiting to be read.
      clock.defer(() => {
        // While reading is paused, PINGRESP cannot arrive.
        if (connection.isPaused) received();
        if (answerBy) connection.fail(new MqttError('keep-alive-timeout'));
        else watch();
      });
    }
  };
  /** Undefined once cancelled. The first delay lets code that awaits the connection send first. */
  let timer: Timer | undefined = clock.after(1, watch);
  return {
    received,
    wake: ping,
    cancel() {
      timer?.cancel();
      timer = undefined;
    },
  };
}
