/** The site's side of the questions about retained values, which the broker's `state-questions.ts` describes. */
import { crc32 } from 'node:zlib';
import type { Client } from '@godwit/client';
import type { LocalValue } from '../remote.ts';
import { RemoteError } from '../remote-error.ts';
import { stateProperty } from './site-marks.ts';

export interface Age {
  /** Upper bound on the age of the value or of its deletion; NaN if the centre does not know. */
  readonly ageMs: number;
  /** For a deleted value: the last loop mark of its deletion, which may be empty. */
  readonly deletedVia: string | undefined;
}

const entriesPerQuestion = 2000;
/** The bytes of an entry in base64, and upper bound on the other bytes of a request. */
const [entryBytes, requestBytes] = [11, 64];

/** Whether the remote is a centre that answers this connection's questions. */
export function answersQuestions(client: Client): boolean {
  return questionRoomOf(client) !== undefined;
}

/** The bytes that the questions of one request may have; undefined if the remote answers none. */
export function questionRoomOf({ server }: Client): number | undefined {
  const bytesMax = new Map(server!.connack.properties?.userProperties).get(stateProperty);
  return bytesMax === undefined ? undefined : Number(bytesMax) - requestBytes;
}

/** The error for a subscription that a Godwit has granted, but keeps suspended. */
export function forbiddenError(filter: string): RemoteError {
  return new RemoteError('failed', `Not authorized (0x87): no rule allows reading ${filter}`);
}

/** @throws RemoteError if the centre has taken the right to the subscription away */
export async function checkRight(client: Client, filter: string): Promise<void> {
  await askAbout(client, 'check', filter);
}

/** The sum of the centre's values. A text says why the centre cannot tell it. */
export async function askSum(client: Client, filter: string): Promise<number | 'busy' | 'unknown'> {
  const [word, sum] = await askAbout(client, 'sum', filter);
  if (word === 'ok') return Number(sum);
  return word === 'busy' ? word : 'unknown';
}

export function sumOf(values: readonly LocalValue[]): number {
  let sum = 0;
  for (const { topic, checksum } of values)
    sum += Math.imul(checksum ^ (checksum >>> 15), crc32(topic) | 1) >>> 0;
  return sum;
}

/**
 * Has the centre send its values that are not among `values`.
 * @returns the values whose topic has no value at the centre; null if the centre cannot tell now
 */
export function askForOthers(
  client: Client,
  filter: string,
  values: readonly LocalValue[],
): Promise<LocalValue[] | null> {
  return askForBits(client, 'send', filter, values, ({ checksum }) => checksum);
}

/** The values and deletions for which the centre has something else; null if it cannot tell now. */
export async function askForDiffering(
  client: Client,
  filter: string,
  values: readonly LocalValue[],
): Promise<LocalValue[] | null> {
  return await askForBits(client, 'differ', filter, values, ({ checksum }) => checksum);
}

/**
 * The values whose topic the centre has deleted after they were set; null if it cannot tell now.
 * @param nowMs the wall time
 */
export function askForDeleted(
  client: Client,
  filter: string,
  values: readonly LocalValue[],
  nowMs: number,
): Promise<LocalValue[] | null> {
  const secondsOf = ({ setAtMs }: LocalValue): number =>
    Math.max(0, Math.ceil((nowMs - setAtMs) / 1000));
  return askForBits(client, 'gone', filter, values, secondsOf);
}

/**
 * When the centre's values were set or deleted.
 * @param topics at most 8, to which the client is subscribed
 */
export async function askAges(client: Client, topics: readonly string[]): Promise<Age[]> {
  const answers = await ask(
    client,
    topics.map(topic => `age ${topic}`),
  );
  return answers.map(([word, seconds, ...via]) => ({
    ageMs: 1000 * Number(seconds),
    deletedVia: word === 'gone' ? via.join(' ') : undefined,
  }));
}

/** Sends an entry for each value, and returns those for which the answer to the question has a bit. */
async function askForBits(
  client: Client,
  verb: string,
  filter: string,
  values: readonly LocalValue[],
  numberOf: (value: LocalValue) => number,
): Promise<LocalValue[] | null> {
  if (values.length === 0 && verb !== 'send') return [];
  const roomBytes = questionRoomOf(client)!;
  const count = Math.max(1, Math.min(entriesPerQuestion, Math.floor(roomBytes / entryBytes)));
  for (let start = 0; start < values.length; start += count) {
    const part = values.slice(start, start + count);
    const entries = Buffer.alloc(8 * part.length);
    for (const [at, value] of part.entries()) {
      entries.writeUInt32BE(crc32(value.topic), 8 * at);
      entries.writeUInt32BE(numberOf(value), 8 * at + 4);
    }
    await ask(client, [`have ${entries.toString('base64')}`]);
  }
  const [word, text = ''] = await askAbout(client, verb, filter);
  const bits = Buffer.from(text, 'base64');
  return word === 'ok' ? values.filter((_, at) => bits[at >> 3] & (1 << (at & 7))) : null;
}

async function askAbout(client: Client, verb: string, filter: string): Promise<string[]> {
  const [answer = ['unknown']] = await ask(client, [`${verb} ${filter}`]);
  if (answer[0] === 'forbidden') throw forbiddenError(filter);
  return answer;
}

/** Returns the words of each answer. */
async function ask(client: Client, questions: readonly string[]): Promise<string[][]> {
  const userProperties = questions.map(question => [stateProperty, question] as const);
  const subscription = await client.subscribe('$godwit/state', { qos: 0, userProperties });
  await subscription.unsubscribe();
  return (subscription.grantedProperties ?? []).map(([, answer]) => answer.split(' '));
}
