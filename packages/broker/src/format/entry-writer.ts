/** Encodes the entries of the accept log. `entry-format.ts` has their layout. */
import type { QoS } from '@godwit/protocol';
import {
  copyBytes,
  publishFrameSize,
  writePublishHead,
  writeUtf8,
} from '@godwit/protocol/internal';
import { layoutOf } from '../message/frame-cache.ts';
import type { Message } from '../message/message.ts';
import { publishHeader } from '../message/publish-header.ts';
import { storedPublisher } from '../message/stored-publisher.ts';
import { EntryFlag, originTailBytes, TargetFlag, targetBytes } from './entry-format.ts';
import { writeUint16, writeUint32, writeUint48 } from './numbers.ts';

const entryHeadBytesMax = 1 + 4 + 6 + 4 + 6 + 6 + 4 + 6 + 2;
const listBytesMin = 64;
const scratchBytes = 65_536;
/** A scratch buffer above this size is dropped at the next small message. */
const scratchBytesKept = 1024 * 1024;
/** A placeholder for messages whose packet identifier is never read. */
const anyPacketId = 1;
const qos0Layout = layoutOf(true, false);

/** One receiver of an entry. */
export interface TargetInit {
  /** Number of the session. */
  readonly session: number;
  /** Number of the delivery in its session. */
  readonly number: number;
  readonly qos: QoS;
  readonly retain: boolean;
  /** Encoded Subscription Identifier properties, or null. */
  readonly identifiers: Uint8Array | null;
  /** The shared filter that matched the message, or null. */
  readonly share: string | null;
}

/** Encodes targets as they are found, so that a broadcast needs no object for each receiver. */
export class TargetList {
  bytes: Uint8Array = new Uint8Array(listBytesMin);
  /** The number of bytes in use. */
  end = 0;

  add(target: TargetInit): void {
    const size = this.end + targetBytesMax(target);
    if (size > this.bytes.length) {
      const { bytes } = this;
      this.bytes = new Uint8Array(2 * size);
      this.bytes.set(bytes);
    }
    this.end = writeTarget(this.bytes, this.end, target);
  }
}

/** Encodes entries into one reused buffer. */
export class EntryWriter {
  /** The last entry, starting at offset 0. */
  bytes: Uint8Array;
  /** The size that the last message counts for in a queue; equal to `EntryView.size`. */
  messageSize: number;

  constructor() {
    this.bytes = new Uint8Array(scratchBytes);
    this.messageSize = 0;
  }

  /**
   * @param count the number of targets
   * @param retained the message becomes its topic's retained message
   * @param inbound number of the durable session that published with QoS 2; 0 for none
   * @param packetId the publisher's packet identifier; 0 for none
   * @param willId the stored will that the entry publishes; 0 for none
   * @param arrivedAtMs the arrival time, which readers and other homes need (data format 3); 0 for none
   * @param hop the message's number in the queue of the home `inbound`; 0 for none
   * @returns the entry's length
   */
  write(
    message: Message,
    targets: readonly TargetInit[] | TargetList,
    count: number,
    retained: boolean,
    inbound: number,
    packetId: number,
    willId = 0,
    arrivedAtMs = 0,
    hop = 0,
  ): number {
    const id = message.qos === 0 ? 0 : packetId || anyPacketId;
    const frameBytes = publishFrameSize(message, true, id !== 0, 0);
    const list = targets instanceof TargetList ? targets : listOf(targets, count);
    const hasOrigin = retained && message.retainedAtSeconds !== 0 && message.payloadSize > 0;
    const originBytesMax = hasOrigin ? 3 * message.publisher.length + originTailBytes : 0;
    this.#reserve(entryHeadBytesMax + frameBytes + list.end + originBytesMax);
    const into = this.bytes;
    const expires = message.expiresAtMs !== 0;
    into[0] =
      (expires ? EntryFlag.expires : 0) |
      (retained ? EntryFlag.retained : 0) |
      (inbound !== 0 ? EntryFlag.inbound : 0) |
      (arrivedAtMs !== 0 ? EntryFlag.time : 0) |
      (hop !== 0 ? EntryFlag.hop : 0);
    let at = 1 + 4;
    if (expires) at = writeUint48(into, at, message.expiresAtMs);
    if (inbound !== 0) at = writeUint32(into, at, inbound);
    if (arrivedAtMs !== 0) at = writeUint48(into, at, arrivedAtMs);
    if (hop !== 0) at = writeUint48(into, at, hop);
    at = writeUint32(into, at, count);
    copyBytes(list.bytes, 0, list.end, into, at);
    at += list.end;
    if (hasOrigin) {
      into[0] |= EntryFlag.origin;
      const nameEnd = writeUtf8(into, at, storedPublisher(message.publisher));
      at = writeUint32(into, writeUint16(into, nameEnd, nameEnd - at), message.retainedAtSeconds);
    }
    if (willId !== 0) {
      into[0] |= EntryFlag.will;
      at = writeUint48(into, at, willId);
    }
    if (retained && message.account !== 0) {
      into[0] |= EntryFlag.account;
      at = writeUint16(into, at, message.account);
    }
    writeUint32(into, 1, at);
    const end = writePacket(into, at, message, id);
    this.messageSize = end - at;
    return end;
  }

  /** Shrinks the buffer after a large entry, so that the memory can be freed. */
  release(): void {
    this.#reserve(0);
  }

  #reserve(size: number): void {
    if (size > this.bytes.length) this.bytes = new Uint8Array(size);
    else if (this.bytes.length > scratchBytesKept && size <= scratchBytes) {
      this.bytes = new Uint8Array(scratchBytes);
    }
  }
}

/** The packet that an entry would hold for the message, in memory of its own. */
export function packetOf(message: Message): Uint8Array {
  const id = message.qos === 0 ? 0 : anyPacketId;
  const bytes = new Uint8Array(publishFrameSize(message, true, id !== 0, 0));
  return bytes.subarray(0, writePacket(bytes, 0, message, id));
}

/** Writes a message as a packet, which a live QoS 0 message may have ready. @returns its end */
function writePacket(into: Uint8Array, at: number, message: Message, id: number): number {
  const { frames } = message;
  const header = publishHeader(message.qos, message.retain, false);
  if (id === 0 && frames?.bytes[qos0Layout]) {
    const start = frames.start[qos0Layout];
    const end = frames.end[qos0Layout];
    copyBytes(frames.bytes[qos0Layout], start, end, into, at);
    into[at] = header;
    return at + end - start;
  }
  const payloadAt = writePublishHead(into, at, message, header, id, true, null);
  copyBytes(message.bytes, message.payloadStart, message.payloadEnd, into, payloadAt);
  return payloadAt + message.payloadSize;
}

const noTargets = new TargetList();

function listOf(targets: readonly TargetInit[], count: number): TargetList {
  const list = count === 0 ? noTargets : new TargetList();
  for (let i = 0; i < count; i += 1) list.add(targets[i]);
  return list;
}

function targetBytesMax({ identifiers, share }: TargetInit): number {
  const identifierBytes = identifiers === null ? 0 : 2 + identifiers.length;
  return targetBytes + identifierBytes + (share === null ? 0 : 4 + Buffer.byteLength(share));
}

function writeTarget(into: Uint8Array, start: number, target: TargetInit): number {
  const { identifiers, share } = target;
  let at = writeUint32(into, start, target.session);
  at = writeUint48(into, at, target.number);
  into[at] =
    (target.qos || 1 | TargetFlag.qos0) |
    (target.retain ? TargetFlag.retain : 0) |
    (identifiers !== null ? TargetFlag.identifiers : 0) |
    (share !== null ? TargetFlag.share : 0);
  at += 1;
  if (identifiers !== null) {
    at = writeUint16(into, at, identifiers.length);
    into.set(identifiers, at);
    at += identifiers.length;
  }
  if (share !== null) {
    const length = Buffer.byteLength(share);
    const isLong = length > 0xffff;
    if (isLong) into[start + targetBytes - 1] |= TargetFlag.longShare;
    at = isLong ? writeUint32(into, at, length) : writeUint16(into, at, length);
    writeUtf8(into, at, share);
    at += length;
  }
  return at;
}
