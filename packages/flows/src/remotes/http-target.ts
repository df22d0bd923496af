/** Posts each record to an HTTP service, and translates the response into an outcome. */
import { STATUS_CODES } from 'node:http';
import { flowId } from './connecting.ts';
import { DeliveryHistory, HttpBatch, type Outcome } from './http-batch.ts';
import { HttpClient, type HttpResponse, isReset } from './http-client.ts';
import {
  encodeProperties,
  parseJson,
  propertiesHeader,
  recordId,
  textOf,
} from './record-encoding.ts';
import type { FlowContext, FlowRecord, RemoteConfig, Target } from './remote.ts';
import { RemoteError, toRemoteError } from './remote-error.ts';

const retryAfterMsMax = 3_600_000;

/** The history of each flow with an unfinished batch. It has to outlive the flow's target. */
const histories = new Map<string, DeliveryHistory>();

export function openHttpTarget(remote: RemoteConfig, flow: FlowContext): Target {
  const history = histories.get(flowId(flow)) ?? new DeliveryHistory();
  const url = remote.urls[history.outages % remote.urls.length];
  const credentials = credentialsOf(remote);
  const client = new HttpClient(url, remote.tls, flow.clock);
  const closing = new AbortController();
  const post = async (record: FlowRecord): Promise<Outcome> => {
    if (/^[^?]*\/\.\.?(\/|\?|$)/.test(record.place)) {
      return { type: 'refused', reason: 'the path contains the segment "." or ".."' };
    }
    const path = pathOf(url, record.place);
    const headers = { ...credentials, ...headersOf(flow, record) };
    try {
      const response = await client.send({ method: 'POST', path, headers, body: record.payload });
      return outcomeOf(response, flow.clock.wallMs());
    } catch (error) {
      if (!isReset(error)) throw toRemoteError(error);
      return { type: 'error', reason: 'the server closed the connection', mayBlameRecord: false };
    }
  };
  return {
    async write(records) {
      histories.set(flowId(flow), history);
      const refusals = await new HttpBatch(records, history, post).deliver(
        flow.clock,
        closing.signal,
      );
      if (history.isEmpty) histories.delete(flowId(flow));
      return refusals;
    },
    async close() {
      closing.abort(new RemoteError('down', 'the connection was closed'));
      client.close();
    },
  };
}

function credentialsOf({ username, password = '' }: RemoteConfig): Record<string, string> {
  if (username !== undefined) {
    return { Authorization: `Basic ${Buffer.from(`${username}:${password}`).toString('base64')}` };
  }
  if (/[^ -~]/.test(password))
    throw new RemoteError('failed', 'the token must be one line of ASCII');
  return password === '' ? {} : { Authorization: `Bearer ${password}` };
}

/** The place "/" stands for the URL itself. The URL's query is kept. */
function pathOf({ pathname, search }: URL, place: string): string {
  const path = place === '/' ? pathname : pathname.replace(/\/$/, '') + place;
  return path + (path.includes('?') ? search.replace('?', '&') : search);
}

function headersOf(flow: FlowContext, record: FlowRecord): Record<string, string> {
  return {
    'Content-Type': contentTypeOf(record.payload),
    'Idempotency-Key': `"${recordId(flow, record)}"`,
    'Godwit-Topic': encodeURI(record.topic),
    [propertiesHeader]: encodeProperties(record.properties),
  };
}

function contentTypeOf(payload: Uint8Array): string {
  const text = textOf(payload);
  if (text === null) return 'application/octet-stream';
  return parseJson(text) === undefined ? 'text/plain; charset=utf-8' : 'application/json';
}

/** The reason leaves out the response's body, which may repeat the payload or the token. */
function outcomeOf({ status, headers }: HttpResponse, nowMs: number): Outcome {
  if (status >= 200 && status < 300) return { type: 'delivered' };
  const reason = `HTTP ${status} ${STATUS_CODES[status] ?? ''}`.trim();
  if (status === 401 || status === 403) throw new RemoteError('failed', reason);
  const retryAfter = headers['retry-after'] ?? '';
  if (status === 429 || (status === 503 && retryAfter !== '')) {
    const askedMs = /^[\d.]+$/.test(retryAfter)
      ? Number(retryAfter) * 1000
      : Date.parse(retryAfter) - nowMs;
    return {
      type: 'busy',
      reason,
      waitMs: Math.min(askedMs > 0 ? askedMs : 1000, retryAfterMsMax),
    };
  }
  if (status === 408 || status === 425 || status >= 500) {
    return { type: 'error', reason, mayBlameRecord: status === 500 };
  }
  return { type: 'refused', reason };
}
