/**
 * Another MQTT broker as a target. Many brokers refuse a message by closing the connection. So when a
 * write loses a second connection, the unacknowledged records are sent one at a time, until it is
 * known which one the broker closes it on.
 */
import { MqttError } from '@godwit/client';
import { ReasonCode } from '@godwit/protocol';
import type { FlowContext, FlowRecord, Outcome, Refusal, RemoteConfig, Target } from '../remote.ts';
import { isDoubtful, refusalsOf } from '../remote-error.ts';
import { Silence } from '../waiting.ts';
import { CentreTarget } from './centre-target.ts';
import { mqttError } from './mqtt-connection.ts';
import { MqttSender } from './mqtt-sender.ts';
import { isExactlyOnce } from './site-marks.ts';

/** Upper bound on the remembered keys on which the remote has hung up. */
const riskyKeysMax = 1000;
/** Connections that end within this time of each other may have one cause. */
const repeatMsMax = 10_000;

/** Reason codes of DISCONNECT that no message causes. */
const serverStates: readonly (number | undefined)[] = [
  ReasonCode.serverShuttingDown,
  ReasonCode.sessionTakenOver,
  ReasonCode.useAnotherServer,
  ReasonCode.serverMoved,
];

export class MqttTarget implements Target {
  readonly #sender: MqttSender;
  readonly #flow: FlowContext;
  /** The keys whose last record ended a connection. The next one goes alone, and so repeats no other. */
  readonly #riskyKeys = new Set<string>();

  static async open(remote: RemoteConfig, place: string, flow: FlowContext): Promise<Target> {
    if (isExactlyOnce(remote.urls[0])) return await CentreTarget.open(remote, place, flow);
    const sender = new MqttSender(remote, place, flow);
    await sender.connect();
    return new MqttTarget(sender, flow);
  }

  private constructor(sender: MqttSender, flow: FlowContext) {
    this.#sender = sender;
    this.#flow = flow;
  }

  async write(records: readonly FlowRecord[]): Promise<Refusal[]> {
    const outcomes: Outcome[] = [];
    this.#sender.isWriting = true;
    const stop = await this.#publishInOrder(records, outcomes).then(() => undefined, mqttError);
    this.#sender.isWriting = false;
    return refusalsOf(outcomes, stop);
  }

  close(): Promise<void> {
    return this.#sender.close();
  }

  /** Ends at the first failure that may be the target's. */
  async #publishInOrder(records: readonly FlowRecord[], outcomes: Outcome[]): Promise<void> {
    const { clock, onReconnected } = this.#flow;
    let lostAtMs = Number.NEGATIVE_INFINITY;
    let singles = new Set<FlowRecord>();
    for (let rest = records; rest.length > 0;) {
      const single = rest.findIndex(one => singles.has(one) || this.#riskyKeys.has(one.key));
      const part = single === -1 ? rest : rest.slice(0, Math.max(1, single));
      const { outcomes: answers, lost, error } = await this.#sender.send(part);
      for (const answer of answers) outcomes.push(answer);
      if (error === undefined) {
        // A record that passes after all shows that the connection had ended for another reason.
        if (this.#riskyKeys.delete(part[0].key) && !part[0].isState) onReconnected?.();
      } else if (!mayBeRefusal(error) || lost.length === 0) throw error;
      else if (error instanceof Silence || part.length === 1) {
        outcomes.push(this.#suspect(lost[0], error));
        return;
      } else {
        if (clock.monotonicMs() - lostAtMs < repeatMsMax) {
          singles = new Set(lost);
          this.#sender.pace.noteRefused(lost.at(-1)!.position.number);
        }
        lostAtMs = clock.monotonicMs();
      }
      if (answers.some(isDoubtful)) return;
      const answered = new Set(answers.map(({ record }) => record));
      rest = rest.filter(record => !answered.has(record));
    }
    if (Number.isFinite(lostAtMs) && !records.some(({ isState }) => isState)) onReconnected?.();
  }

  #suspect(record: FlowRecord, error: Error): Refusal {
    if (this.#riskyKeys.size >= riskyKeysMax) this.#riskyKeys.clear();
    this.#riskyKeys.add(record.key);
    this.#sender.pace.forgetRefusal();
    return {
      record,
      reason: error.message,
      blames: 'either',
      isHangUp: !(error instanceof Silence),
    };
  }
}

/** Whether a record may have caused the end of the connection. */
function mayBeRefusal(error: Error): boolean {
  if (!(error instanceof MqttError)) return error instanceof Silence;
  if (error.code === 'server-disconnected') return !serverStates.includes(error.reasonCode);
  return error.code === 'connection-lost';
}
