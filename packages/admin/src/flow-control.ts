/** The flows of a server, as its admin listener sees them. `flow-routes.ts` explains each field. */
import type { PublishProperties, QoS } from '@godwit/protocol';
import type { Alarm } from './alarms/alarm.ts';

export const flowStates = ['starting', 'flowing', 'waiting', 'failed', 'paused', 'gone'] as const;

export interface FlowInfo {
  readonly name: string;
  readonly from?: string | null;
  readonly state: (typeof flowStates)[number];
  readonly waitingMessages: number;
  readonly waitingBytes: number;
  readonly room: number;
  readonly behindSeconds: number;
  readonly perSecond: number;
  readonly deadLetters: number;
  readonly counts: Readonly<Record<string, number>>;
  readonly deadBytes?: number;
  readonly skippedRows?: number;
  readonly sparkplug?: Readonly<Record<'metrics' | 'gaps' | 'rebirths', number>>;
  readonly stuck?: { readonly topic: string; readonly reason: string } | null;
  readonly error: string | null;
  readonly retryInSeconds: number | null;
  readonly advice?: string | undefined;
  readonly homes?: readonly number[];
  readonly missingHomes?: readonly number[];
}

export interface FlowMessage {
  readonly topic: string;
  readonly payload: Uint8Array;
  readonly qos: QoS;
  readonly retain: boolean;
  readonly properties: PublishProperties;
  readonly timeMs: number;
}

export interface FlowControl {
  /** The data is a copy, and all flows are paused until `decide`. */
  readonly isCopy: boolean;
  list(): readonly FlowInfo[];
  alarms(): readonly Pick<Alarm, 'severity' | 'message' | 'code' | 'facts'>[];
  samples(name: string): readonly object[];
  setPaused(name: string, isPaused: boolean): Promise<void>;
  skip(name: string): Promise<number>;
  /** Resolves with 1, or with 0 if the flow is not stuck at a message. */
  setAside?(name: string): Promise<number>;
  retry(name: string): Promise<number>;
  deadLetters(
    name: string,
    limit: number,
  ): Promise<
    readonly {
      reason: string;
      message: FlowMessage;
      payloadHex?: string;
      decoded?: string;
      payloadBytes?: number;
    }[]
  >;
  clearDeadLetters(name: string): Promise<number>;
  latestMessage(name: string): FlowMessage | null;
  /** @throws RangeError for a rule that is not valid */
  test(
    name: string,
    changes: Readonly<Record<string, string | undefined>>,
    message: FlowMessage,
  ): object;
  /** Like `test`, and also for a flow that decodes. */
  trial?(...args: Parameters<FlowControl['test']>): Promise<object>;
  /** A payload as JSON, by the first Protobuf flow that reads its topic; null if that fails. */
  decoded?(topic: string, payload: Uint8Array): string | null;
  decide(decision: 'continue' | 'new'): Promise<void>;
  /** Resolves with a warning, or null. */
  remove(name: string): Promise<string | null>;
}
