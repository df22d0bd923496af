/**
 * The export format: one JSON object per line, starting with a header that names the format. Bytes
 * are base64, and absent fields are omitted. Parsing is strict: any line that this program could
 * not have written is an error.
 */
import type { ArchivedChunk, ArchiveRecord } from '@godwit/broker';
import { z } from 'zod';

type LineRecord = ArchiveRecord | ArchivedChunk;

const formatVersion = 1;
const utf8 = new TextDecoder('utf-8', { fatal: true });

/** The first line of an archive. */
const header = { archive: 'godwit', version: formatVersion };

const bytes = z.string().transform((encoded, context) => {
  const decoded = Buffer.from(encoded, 'base64');
  if (decoded.toString('base64') === encoded) return new Uint8Array(decoded);
  context.issues.push({ code: 'custom', message: 'expected base64', input: '' });
  return z.NEVER;
});
const qos = z.literal([0, 1, 2]);
const time = z.int().min(1).nullable().default(null);
const text = z.string();

const contentProperties = {
  payloadFormatIndicator: z.literal([0, 1]).optional(),
  messageExpiryInterval: z.int().optional(),
  contentType: text.optional(),
  responseTopic: text.optional(),
  correlationData: bytes.optional(),
  userProperties: z.array(z.tuple([text, text])).optional(),
};

const content = {
  topic: text,
  qos,
  expiresAtMs: time,
  // A Subscription Identifier marks a delayed message.
  properties: z
    .strictObject({ ...contentProperties, subscriptionIdentifiers: z.array(z.int()).optional() })
    .prefault({}),
  payload: bytes,
};

const target = z.strictObject({
  clientId: text,
  number: z.int(),
  qos: z.literal([1, 2]),
  isQos0: z.boolean().optional(),
  retain: z.boolean().default(false),
  identifiers: z.array(z.int()).default([]),
  share: text.nullable().default(null),
});

const recordSchema: z.ZodType<LineRecord> = z.discriminatedUnion('kind', [
  z.strictObject({
    kind: z.literal('session'),
    clientId: text,
    owner: text.nullable().default(null),
    expirySeconds: z.int(),
    expiresAtMs: time,
    sentUpTo: z.int().default(0),
    received: z.array(z.int()).default([]),
    inbound: z.array(z.int()).default([]),
    hopUpTo: z.int().optional(),
    finished: z.array(z.tuple([z.int(), z.int()])).optional(),
    leads: z.array(z.tuple([z.int(), z.int()])).optional(),
    attributes: z.string().optional(),
  }),
  z.strictObject({
    kind: z.literal('subscription'),
    clientId: text,
    filter: text,
    qos,
    noLocal: z.boolean().default(false),
    retainAsPublished: z.boolean().default(false),
    identifier: z.int().default(0),
    withdrawn: z.boolean().optional(),
    suspended: z.boolean().optional(),
    feed: z.string().optional(),
    awaitsRetained: z.boolean().optional(),
  }),
  z.strictObject({
    kind: z.literal('message'),
    targets: z.array(target),
    arrivedAtMs: z.int().optional(),
    ...content,
    retain: z.boolean().default(false),
  }),
  z.strictObject({ kind: z.literal('retained'), ...content }),
  z.strictObject({
    kind: z.literal('will'),
    clientId: text,
    dueAtMs: time,
    topic: text,
    qos,
    retain: z.boolean().default(false),
    properties: z
      .strictObject({ ...contentProperties, willDelayInterval: z.int().optional() })
      .prefault({}),
    payload: bytes,
  }),
  z.strictObject({
    kind: z.literal(['ban', 'user', 'setting']),
    key: text,
    value: text,
  }),
  z.strictObject({
    kind: z.literal('chunk'),
    stream: text,
    first: z.int().min(1),
    count: z.uint32().min(1),
    bytes,
  }),
]);

/** An invalid archive line. Line numbers start at 1. */
export class ArchiveError extends Error {
  override readonly name: string = 'ArchiveError';

  constructor(line: number, reason: string, options?: ErrorOptions) {
    super(`line ${line}: ${reason}`, options);
  }
}

/** Yields the lines of an archive, including their newlines. */
export async function* archiveLines(
  ...parts: AsyncIterable<LineRecord>[]
): AsyncGenerator<string, void, undefined> {
  yield `${JSON.stringify(header)}\n`;
  for (const records of parts) {
    for await (const record of records) yield `${JSON.stringify(plain(record))}\n`;
  }
}

/**
 * The record of each line that is not empty, with its number.
 * @throws ArchiveError for the first line that is wrong
 */
export async function* archiveRecords(
  lines: AsyncIterable<Uint8Array>,
): AsyncGenerator<[line: number, record: LineRecord], void, undefined> {
  let line = 0;
  let hasHeader = false;
  for await (const bytesOfLine of lines) {
    line += 1;
    if (bytesOfLine.length === 0) continue;
    const value = parse(line, bytesOfLine);
    if (hasHeader) yield [line, recordOf(line, value)];
    else checkHeader(line, value);
    hasHeader = true;
  }
  if (!hasHeader) throw new ArchiveError(1, `is not there, expected ${JSON.stringify(header)}`);
}

function parse(line: number, bytesOfLine: Uint8Array): unknown {
  try {
    return JSON.parse(utf8.decode(bytesOfLine));
  } catch (error) {
    throw new ArchiveError(line, 'is not JSON in UTF-8', { cause: error });
  }
}

function checkHeader(line: number, value: unknown): void {
  const { archive, version } = (value ?? {}) as { archive?: unknown; version?: unknown };
  if (archive !== header.archive) {
    throw new ArchiveError(line, `is not the archive header, expected ${JSON.stringify(header)}`);
  }
  if (version !== formatVersion) {
    const found = JSON.stringify(version);
    throw new ArchiveError(line, `version is ${found}, this program knows ${formatVersion}`);
  }
}

function recordOf(line: number, value: unknown): LineRecord {
  const result = recordSchema.safeParse(value);
  if (result.success) return result.data;
  const [{ path, message }] = result.error.issues;
  throw new ArchiveError(line, path.length === 0 ? message : `${path.join('.')}: ${message}`);
}

/** Converts a value for JSON, leaving out fields that have their default. */
function plain(value: unknown): unknown {
  if (value instanceof Uint8Array) return Buffer.from(value).toString('base64');
  if (Array.isArray(value)) return value.map(plain);
  if (typeof value !== 'object' || value === null) return value;
  const fields: Record<string, unknown> = {};
  for (const name in value) {
    const each = value[name as keyof object];
    if (!isDefault(name, each)) fields[name] = plain(name === 'properties' ? inOrder(each) : each);
  }
  return fields;
}

/** Sorts properties by name, because re-encoding loses the publisher's order. */
function inOrder(properties: object): object {
  return Object.fromEntries(Object.entries(properties).sort(([a], [b]) => (a < b ? -1 : 1)));
}

function isDefault(name: string, value: unknown): boolean {
  if (value === null || value === false || value === undefined) return true;
  if (value === 0) return name === 'sentUpTo' || name === 'identifier';
  if (value instanceof Uint8Array || typeof value !== 'object') return false;
  if (Array.isArray(value)) return name !== 'targets' && value.length === 0;
  return Object.keys(value).length === 0;
}
