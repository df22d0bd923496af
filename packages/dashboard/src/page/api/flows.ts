/** The calls of the HTTP API that concern flows, and their responses. */
import { request } from './request.ts';
import type { Document, Stored } from './settings.ts';

export const ruleKeys = ['to', 'each', 'when', 'payload', 'key', 'changed'] as const;

export interface Flow extends Readonly<Record<(typeof ruleKeys)[number], string | null>> {
  readonly name: string;
  readonly from: string | null;
  readonly isStored: boolean;
  readonly decode?: string;
  readonly sparkplug?: Readonly<Record<'metrics' | 'gaps' | 'rebirths', number>>;
  readonly state: 'starting' | 'flowing' | 'waiting' | 'failed' | 'paused' | 'gone';
  readonly waitingMessages: number;
  readonly waitingBytes: number;
  readonly bytesMax: number;
  /** The free share of `bytesMax`, from 0 to 1. */
  readonly room: number;
  readonly behindSeconds: number;
  readonly perSecond: number;
  readonly deadLetters: number;
  /** The message that the flow is stuck at. */
  readonly stuck: DeadLetter | null;
  readonly counts: Readonly<Record<'done' | 'filtered' | 'dropped' | 'loop', number>>;
  /** The error that stops the flow now. */
  readonly error: string | null;
  readonly lastError: { readonly message: string; readonly atMs: number } | null;
  readonly retryInSeconds: number | null;
}

export type FlowSample = Readonly<Record<'atMs' | 'perSecond' | 'waitingMessages', number>>;

export interface DeadLetter {
  readonly atMs: number;
  readonly topic: string;
  readonly reason: string;
  /** The first KiB, as text. */
  readonly payload: string;
}

export interface RuleResult {
  readonly message: { readonly topic: string; readonly payload: string };
  readonly result: 'sent' | 'filtered' | 'dead';
  readonly to: string | null;
  readonly key: string | null;
  readonly payload: string | null;
  readonly reason: string | null;
  /** All records, if the rule has `each`. */
  readonly records?: readonly { readonly to: string; readonly payload: string }[];
}

const pathOf = (name: string): string => `/flows/${encodeURIComponent(name)}`;

export const flowsApi = {
  list: (signal: AbortSignal) =>
    request<{ isCopy: boolean; items: Flow[] }>('GET', '/flows', { signal }),
  get: (name: string, signal: AbortSignal) =>
    request<Flow & Stored & { samples: FlowSample[] }>('GET', pathOf(name), { signal }),
  act: (name: string, action: 'pause' | 'resume' | 'skip' | 'retry' | 'set-aside') =>
    request<unknown>('POST', `${pathOf(name)}/${action}`),
  remove: (name: string) => request<{ warning: string | null }>('DELETE', pathOf(name)),
  decideCopy: (decision: 'continue' | 'new') =>
    request<unknown>('POST', '/flows/copy', { body: { decision } }),
  deadLetters: (flow: string, limit: number, signal: AbortSignal) =>
    request<{ items: DeadLetter[] }>('GET', '/dead-letters', { query: { flow, limit }, signal }),
  deleteDeadLetters: (name: string) => request<unknown>('DELETE', `${pathOf(name)}/dead-letters`),
  decode: (messages: readonly { topic: string; payloadBase64: string }[]) =>
    request<{ items: (string | null)[] }>('POST', '/flows/decode', { body: { messages } }),
  remotes: (signal: AbortSignal) =>
    request<{ items: { name: string; scheme: string }[] }>('GET', '/remotes', { signal }),
  /** Without `message`, the broker takes the last one of the flow `name`, or a retained one. */
  tryDraft: (
    body: { flow: Document; name?: string; message?: RuleResult['message'] },
    signal: AbortSignal,
  ) => request<RuleResult>('POST', '/flows/try', { body, signal }),
  /** Without `message`, the rule is tried on the flow's latest message. */
  tryRule: (name: string, rule: object, message?: RuleResult['message']) =>
    request<RuleResult>('POST', `${pathOf(name)}/test`, { body: { rule, message } }),
};
