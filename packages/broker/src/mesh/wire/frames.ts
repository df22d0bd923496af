/**
 * The frames between two homes. Little-endian. A parcel is JSON followed by blocks of bytes.
 *
 *     frame      length of the body u32, kind u8, body
 *     time       the sender's steady time u48, [its mesh time f64]; the first frame of each write
 *     hurry      a time frame with one more byte: the messages so far must not wait for the pace
 *     direct     PUBLISH packets with QoS 0
 *     message   lane u8, MQTT 5 u8, number u48, ageMs u48, length u32, envelope, PUBLISH packets
 *     confirm    stored u48, memory u48
 *     parcel     {length u32, bytes} for the JSON and for each block
 */
import { copyBytes, publishFrameSize, writePublishHead } from '@godwit/protocol/internal';
import { readUint32, readUint48, writeUint32, writeUint48 } from '../../format/numbers.ts';
import type { Message } from '../../message/message.ts';
import { publishHeader } from '../../message/publish-header.ts';

export const meshProtocol = 1;

/** Frames from `hello` on are parcels. */
export const Kind = {
  time: 0,
  direct4: 1,
  direct5: 2,
  forwarded: 3,
  confirm: 4,
  hello: 5,
  map: 6,
  ping: 7,
  pong: 8,
  resume: 9,
  rewind: 10,
  filters: 11,
  members: 12,
  retainedFull: 13,
  request: 14,
  answer: 15,
} as const;
export type Kind = (typeof Kind)[keyof typeof Kind];

/** Where the sender keeps a message until it is confirmed. Each lane has its own numbers. */
export const Lane = { none: 0, memory: 1, stored: 2 } as const;
export type Lane = (typeof Lane)[keyof typeof Lane];

/** A number in each of the two numbered lanes. */
export interface LaneNumbers {
  stored: number;
  memory: number;
}

/** One message or one run on its way to another home. */
export interface ForwardedMessage {
  readonly lane: Lane;
  readonly number: number;
  /** The time since the message was accepted. The homes' clocks need not agree. */
  readonly ageMs: number;
  /** An {@link Envelope} as JSON; null for a message that is only for plain subscriptions. */
  readonly envelope: string | null;
  readonly withProperties: boolean;
  readonly packets: Uint8Array;
}

/** Tells a home what to do with a message. */
export interface Envelope {
  /** Deliver it to the subscriptions that are not shared. */
  plain?: boolean;
  /** Skip the readers with these names, because their parts on the sender have it. */
  parts?: string[] | undefined;
  /** Keep it as its topic's retained message, on this account. */
  keep?: number;
  /** Without memory to keep it, remove the topic's older message instead. */
  ifRoom?: true | undefined;
  /** It is a will. */
  will?: true | undefined;
  /**
   * Deliver it to these groups. `member` is the number of the preferred member; 0 for none.
   * `copyNumber` is the number under which the sender keeps a copy until a member has acknowledged it.
   */
  groups?: [filter: string, member: number, copyNumber?: number][];
  /** Deliver it to the groups that were discovered late, except these. */
  except?: string[];
  /** How often homes have passed it on for a group. */
  hops?: number;
  /** It comes from a group's backlog or a member's queue. Older versions ignore this. */
  waited?: true | undefined;
  publisher?: string;
  /** When another broker accepted it, by the calendar. Readers get this time, whatever its age. */
  atMs?: number | undefined;
  /** When the sender accepted the message, in mesh time; absent if its order needs no time. */
  timeUs?: number | undefined;
  /** For a held will, the mesh time by which its client had gone. */
  goneUs?: number | undefined;
}

export const crossingHeadBytes = 18;

export function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString();
}

/** @throws RangeError unless a frame is valid */
export function demand(isValid: unknown, subject: string): asserts isValid {
  if (!isValid) throw new RangeError(`a frame has an invalid ${subject}`);
}

export function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

export function writeForwarded(into: Buffer, start: number, forwarded: ForwardedMessage): void {
  const { lane, number, ageMs, envelope, withProperties, packets } = forwarded;
  into[start] = lane;
  into[start + 1] = withProperties ? 1 : 0;
  const at = writeUint48(into, writeUint48(into, start + 2, number), ageMs);
  const length = envelope === null ? 0 : into.write(envelope, at + 4);
  into.set(packets, writeUint32(into, at, length) + length);
}

export function readForwarded(body: Uint8Array, delayMs: number): ForwardedMessage {
  const end = crossingHeadBytes + readUint32(body, 14);
  demand(end < body.length && body[0] <= Lane.stored, 'forwarded');
  return {
    lane: body[0] as Lane,
    number: readUint48(body, 2),
    ageMs: readUint48(body, 8) + delayMs,
    envelope: end === crossingHeadBytes ? null : textOf(body.subarray(crossingHeadBytes, end)),
    withProperties: body[1] === 1,
    packets: body.subarray(end),
  };
}

export function readEnvelope(text: string): Envelope {
  const envelope = JSON.parse(text) as Envelope;
  const { keep = 0, hops = 0, atMs = 0, publisher = '', groups = [], except = [] } = envelope;
  demand(
    isCount(keep) && isCount(hops) && isCount(atMs) && typeof publisher === 'string',
    'envelope',
  );
  demand(
    Array.isArray(except) && groups.every(([filter]) => typeof filter === 'string'),
    'list of groups',
  );
  demand(envelope.parts === undefined || Array.isArray(envelope.parts), 'list of readers');
  demand(Number.isFinite(envelope.timeUs ?? 0) && Number.isFinite(envelope.goneUs ?? 0), 'time');
  return envelope;
}

/** Whether a message is an ordinary one, and only for subscriptions that are not shared. */
export function isPlainOnly({ envelope }: ForwardedMessage): boolean {
  if (envelope === null) return true;
  const { plain = false, groups, keep, will, atMs } = readEnvelope(envelope);
  return plain && (groups ?? keep ?? will ?? atMs) === undefined;
}

export function packetSize(message: Message): number {
  return publishFrameSize(message, true, message.qos > 0, 0);
}

/** Writes a message as a PUBLISH of MQTT 5, in {@link packetSize} bytes. */
export function writePacket(into: Uint8Array, start: number, message: Message): void {
  const { qos, retain, bytes, payloadStart, payloadEnd } = message;
  const header = publishHeader(qos, retain, false);
  const at = writePublishHead(into, start, message, header, qos > 0 ? 1 : 0, true, null);
  copyBytes(bytes, payloadStart, payloadEnd, into, at);
}

export function packetOf(message: Message): Uint8Array {
  const packet = Buffer.allocUnsafe(packetSize(message));
  writePacket(packet, 0, message);
  return packet;
}

export function writeParcel(
  head: unknown,
  blocks: readonly Uint8Array[] = [],
  allocate: (size: number) => Uint8Array = Buffer.allocUnsafe,
): Uint8Array {
  const parts = [Buffer.from(JSON.stringify(head)), ...blocks];
  const parcel = allocate(parts.reduce((sum, part) => sum + 4 + part.length, 0));
  let at = 0;
  for (const part of parts) {
    parcel.set(part, writeUint32(parcel, at, part.length));
    at += 4 + part.length;
  }
  return parcel;
}

/** The blocks are views of `parcel`. The caller checks the head. */
export function readParcel<Head>(parcel: Uint8Array): [head: Head, blocks: Uint8Array[]] {
  const parts: Uint8Array[] = [];
  let at = 0;
  do {
    const end = at + 4 + readUint32(parcel, at);
    demand(end <= parcel.length, 'parcel');
    parts.push(parcel.subarray(at + 4, end));
    at = end;
  } while (at < parcel.length);
  return [JSON.parse(textOf(parts[0])) as Head, parts.slice(1)];
}
