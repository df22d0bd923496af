/** The calls of the HTTP API that concern flows, and their responses. */
import type {
  FailedMessage as DeadLetter,
  FlowAnswer as Flow,
  FlowSample,
  FlowTrial as RuleResult,
} from '@godwit/admin';
import type { ApiBody } from '@godwit/admin/internal';
import { call } from './request.ts';
import type { Document } from './settings.ts';

export const ruleKeys = ['to', 'each', 'when', 'payload', 'key', 'changed', 'becomes'] as const;

export type { DeadLetter, Flow, FlowSample, RuleResult };

export const flowsApi = {
  list: (signal: AbortSignal) => call('get /flows', { signal }),
  get: (name: string, signal: AbortSignal) =>
    call('get /flows/{name}', { params: { name }, signal }),
  act: (name: string, action: 'pause' | 'resume' | 'skip' | 'retry' | 'set-aside') =>
    call(`post /flows/{name}/${action}`, { params: { name } }),
  remove: (name: string) => call('delete /flows/{name}', { params: { name } }),
  decideCopy: (decision: 'continue' | 'new') => call('post /flows/copy', { body: { decision } }),
  deadLetters: (flow: string, limit: number, signal: AbortSignal) =>
    call('get /dead-letters', { query: { flow, limit }, signal }),
  deleteDeadLetters: (name: string) =>
    call('delete /flows/{name}/dead-letters', { params: { name } }),
  decode: (messages: readonly { topic: string; payloadBase64: string }[]) =>
    call('post /flows/decode', { body: { messages } }),
  remotes: (signal: AbortSignal) => call('get /remotes', { signal }),
  /** Without `message`, the broker takes the last one of the flow `name`, or a retained one. */
  tryDraft: (
    body: { flow: Document; name?: string; message?: RuleResult['message'] },
    signal: AbortSignal,
  ) => call('post /flows/try', { body, signal }),
  /** Without `message`, the rule is tried on the flow's latest message. */
  tryRule: (
    name: string,
    rule: ApiBody<'post /flows/{name}/test'>['rule'],
    message?: RuleResult['message'],
  ) => call('post /flows/{name}/test', { params: { name }, body: { rule, message } }),
};
