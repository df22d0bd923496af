/**
 * An entry of the accept log: a message's receivers (targets) and its PUBLISH packet, always in the
 * format of MQTT 5.0. Little-endian.
 *
 *     entry    flags u8, offset of PUBLISH u32, [expiresAtMs u48], [publisher's session u32],
 *              [arrivedAtMs u48], [hop u48], count u32, targets, [origin], [will u48], [account u16],
 *              PUBLISH
 *     target   session u32, number u48, flags u8, [length u16, identifiers], [length u16, share]
 *     origin   publisher of a retained message, its length u16, wall time in seconds u32
 *
 * `origin`, `will` and `account` are found backwards from the PUBLISH, so older versions skip them.
 * A target of QoS 0 is written as QoS 1 with a flag, so version 0.1.0 delivers it with QoS 1.
 *
 * Data format 4: a message from another home has that home's record as its publisher, and its number
 * there as `hop`. A target that is another home has an envelope as `share`, perhaps with length u32.
 * A message from a site's bridge has that client's session as its publisher, and its id as `hop`.
 */
import { decodePacket, type PublishPacket, type QoS } from '@godwit/protocol';
import {
  copyBytes,
  PublishView,
  publishFrameSize,
  writePublishHead,
  writeUtf8,
} from '@godwit/protocol/internal';
import { layoutOf } from '../message/frame-cache.ts';
import { Message } from '../message/message.ts';
import { publishHeader } from '../message/publish-header.ts';
import { readPublisher, storedPublisher } from '../message/stored-publisher.ts';
import {
  readUint16,
  readUint32,
  readUint48,
  writeUint16,
  writeUint32,
  writeUint48,
} from './numbers.ts';

const EntryFlag = {
  expires: 1,
  retained: 2,
  inbound: 4,
  time: 8,
  hop: 16,
  origin: 32,
  will: 64,
  account: 128,
} as const;
const TargetFlag = {
  qos: 3,
  retain: 4,
  identifiers: 8,
  share: 16,
  qos0: 32,
  longShare: 64,
} as const;

/** The id of a site's message is larger than this, which tells it from a packet identifier. */
export const packetIdMax = 0xffff;

const entryHeadBytesMax = 1 + 4 + 6 + 4 + 6 + 6 + 4 + 6 + 2;
const originTailBytes = 2 + 4;
const targetBytes = 4 + 6 + 1;
const listBytesMin = 64;
const scratchBytes = 65_536;
/** A scratch buffer above this size is dropped at the next small message. */
const scratchBytesKept = 1024 * 1024;
/** A placeholder for messages whose packet identifier is never read. */
const anyPacketId = 1;
/** An entry with fewer targets is never a broadcast. */
const broadcastTargetsMin = 256;
/** Upper bound on the different terms that the targets of a broadcast share. */
const sharedTermsMax = 1024;
/** The longest encoding of one Subscription Identifier property, in bytes. */
const identifierBytesMax = 5;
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
  /** The size that the last message counts for in a queue; equal to {@link EntryView.size}. */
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

/** The message of an entry with all its fields decoded; its payload is a view of `bytes`. */
export function publishOf(bytes: Uint8Array): PublishPacket {
  const start = readUint32(bytes, 1);
  const packet = decodePacket(bytes, bytes[start], bodyOf(bytes, start), bytes.length, 5);
  return packet as PublishPacket;
}

/** The offset after the fixed header of the packet at `start`. */
function bodyOf(bytes: Uint8Array, start: number): number {
  let at = start + 1;
  while (bytes[at] >= 0x80) at += 1;
  return at + 1;
}

/** A reusable view of one entry at a time. */
export class EntryView {
  /** Valid until the next entry is read. */
  readonly message: Message;
  /** The message becomes its topic's retained message. */
  retained: boolean;
  /** Number of the durable session that published the message with QoS 2; 0 for none. */
  inbound: number;
  /** The publisher's packet identifier, if `inbound` is not 0. {@link readMessage} sets it. */
  packetId: number;
  /** The wall time of the message's arrival; 0 unless a reader or a home is among the targets. */
  arrivedAtMs: number;
  /** The message's number in the queue of the home `inbound`; 0 if a client published it here. */
  hop = 0;
  targetCount: number;
  /**
   * The current target's session. {@link nextTarget} and {@link targetAt} set the target fields.
   */
  session: number;
  number: number;
  qos: 1 | 2;
  retain: boolean;
  identifiers: Uint8Array | null;
  /** The current target's offset in the entry. */
  offset: number;
  readonly #publish: PublishView;
  #bytes: Uint8Array;
  #at: number;
  #left: number;
  #hasMessage: boolean;
  #shareStart: number;
  #shareEnd: number;
  #firstOffset = 0;
  /** The offset of a broadcast's first target with each combination of flags and identifier. */
  #offsetsByTerms: Map<number, number> | null = null;

  constructor() {
    this.message = new Message('kept');
    this.retained = false;
    this.inbound = 0;
    this.packetId = 0;
    this.arrivedAtMs = 0;
    this.targetCount = 0;
    this.session = 0;
    this.number = 0;
    this.qos = 1;
    this.retain = false;
    this.identifiers = null;
    this.offset = 0;
    this.#publish = new PublishView();
    this.#bytes = new Uint8Array(0);
    this.#at = 0;
    this.#left = 0;
    this.#hasMessage = false;
    this.#shareStart = 0;
    this.#shareEnd = 0;
  }

  /** A view that has only targets, from the bytes of a {@link TargetList}. */
  static ofTargets(bytes: Uint8Array, count: number): EntryView {
    const view = new EntryView();
    view.#bytes = bytes;
    view.#left = count;
    return view;
  }

  /** The current target's shared filter, including `$share/`; null if it is not shared. */
  get share(): string | null {
    if (this.#shareStart === 0) return null;
    return Buffer.from(this.#bytes.subarray(this.#shareStart, this.#shareEnd)).toString();
  }

  /** The current target is queued like QoS 1, but sent with QoS 0. */
  get isQos0(): boolean {
    return (this.#bytes[this.offset + targetBytes - 1] & TargetFlag.qos0) !== 0;
  }

  /** The current target is a member of a shared subscription. */
  get isShared(): boolean {
    return this.#shareStart !== 0;
  }

  /** The entry has many targets, and they take more bytes than its message. */
  get isBroadcast(): boolean {
    return this.targetCount >= broadcastTargetsMin && this.targetCount * targetBytes > this.size;
  }

  /**
   * The offset of a target that differs from the current one at most in its session and number. Most
   * receivers of a broadcast get the same offset, so one {@link excerpt} serves them all.
   */
  termsOffset(): number {
    const { offset, identifiers } = this;
    if (this.targetCount < broadcastTargetsMin || this.isShared) return offset;
    let terms = 0;
    if (identifiers !== null) {
      if (identifiers.length > identifierBytesMax) return offset;
      for (let i = 0; i < identifiers.length; i += 1) terms = 256 * terms + identifiers[i];
    }
    terms = 256 * terms + this.#bytes[offset + targetBytes - 1];
    this.#offsetsByTerms ??= new Map();
    const first = this.#offsetsByTerms.get(terms);
    if (first !== undefined) return first;
    if (this.#offsetsByTerms.size < sharedTermsMax) this.#offsetsByTerms.set(terms, offset);
    return offset;
  }

  /** A new entry that has only the message, its times and the target at `offset`. */
  excerpt(offset: number): Uint8Array {
    const bytes = this.#bytes;
    const target = bytes.subarray(offset, this.targetAt(offset));
    const packetAt = this.#firstOffset + target.length;
    const excerpt = new Uint8Array(packetAt + this.size);
    excerpt.set(bytes.subarray(0, this.#firstOffset));
    excerpt[0] &= ~(EntryFlag.origin | EntryFlag.will | EntryFlag.account);
    writeUint32(excerpt, 1, packetAt);
    writeUint32(excerpt, this.#firstOffset - 4, 1);
    excerpt.set(target, this.#firstOffset);
    excerpt.set(bytes.subarray(-this.size), packetAt);
    return excerpt;
  }

  /** Id of the stored will that the entry publishes; 0 for none. */
  get willId(): number {
    const bytes = this.#bytes;
    if ((bytes[0] & EntryFlag.will) === 0) return 0;
    const accountBytes = (bytes[0] & EntryFlag.account) === 0 ? 0 : 2;
    return readUint48(bytes, readUint32(bytes, 1) - accountBytes - 6);
  }

  /** Reads an entry's head; targets and then the message are read on demand. */
  read(bytes: Uint8Array): void {
    const flags = bytes[0];
    let at = 1 + 4;
    let expiresAtMs = 0;
    if ((flags & EntryFlag.expires) !== 0) {
      expiresAtMs = readUint48(bytes, at);
      at += 6;
    }
    this.inbound = 0;
    if ((flags & EntryFlag.inbound) !== 0) {
      this.inbound = readUint32(bytes, at);
      at += 4;
    }
    this.arrivedAtMs = 0;
    if ((flags & EntryFlag.time) !== 0) {
      this.arrivedAtMs = readUint48(bytes, at);
      at += 6;
    }
    this.hop = 0;
    if ((flags & EntryFlag.hop) !== 0) {
      this.hop = readUint48(bytes, at);
      at += 6;
    }
    this.retained = (flags & EntryFlag.retained) !== 0;
    this.message.expiresAtMs = expiresAtMs;
    this.targetCount = readUint32(bytes, at);
    this.#left = this.targetCount;
    this.#at = at + 4;
    this.#firstOffset = at + 4;
    this.#offsetsByTerms = null;
    this.#bytes = bytes;
    this.#hasMessage = false;
  }

  /** The Retain flag of the PUBLISH. Another home may be the one that retains the message. */
  get wasPublishedRetained(): boolean {
    return (this.#bytes[readUint32(this.#bytes, 1)] & 1) !== 0;
  }

  /** Drops the references to the entry that was read last, so that its memory can be freed. */
  release(): void {
    this.message.release();
    this.#publish.release();
    this.#bytes = this.message.bytes;
  }

  /** Moves to the next target. @returns false after the last one */
  nextTarget(): boolean {
    if (this.#left === 0) return false;
    this.#left -= 1;
    this.#at = this.targetAt(this.#at);
    return true;
  }

  /** Reads the target at `offset`. @returns where the next one begins */
  targetAt(offset: number): number {
    const bytes = this.#bytes;
    this.offset = offset;
    this.session = readUint32(bytes, offset);
    this.number = readUint48(bytes, offset + 4);
    const flags = bytes[offset + 10];
    this.qos = (flags & TargetFlag.qos) as 1 | 2;
    this.retain = (flags & TargetFlag.retain) !== 0;
    this.identifiers = null;
    this.#shareStart = 0;
    let at = offset + targetBytes;
    if ((flags & TargetFlag.identifiers) !== 0) {
      const end = at + 2 + readUint16(bytes, at);
      this.identifiers = bytes.subarray(at + 2, end);
      at = end;
    }
    if ((flags & TargetFlag.share) !== 0) {
      const isLong = (flags & TargetFlag.longShare) !== 0;
      this.#shareStart = at + (isLong ? 4 : 2);
      const end = this.#shareStart + (isLong ? readUint32(bytes, at) : readUint16(bytes, at));
      this.#shareEnd = end;
      at = end;
    }
    return at;
  }

  /** The size of the PUBLISH packet, which counts against queue limits. */
  get size(): number {
    return this.#bytes.length - readUint32(this.#bytes, 1);
  }

  /** Fills {@link message}, at most once per entry. */
  readMessage(): void {
    if (this.#hasMessage) return;
    this.#hasMessage = true;
    const bytes = this.#bytes;
    const view = this.#publish;
    const start = readUint32(bytes, 1);
    view.read(bytes, bytes[start], bodyOf(bytes, start), bytes.length, 5);
    this.packetId = view.packetId;
    this.message.setStored(view);
    this.message.account = (bytes[0] & EntryFlag.account) === 0 ? 0 : readUint16(bytes, start - 2);
    this.message.publisher = '';
    this.message.retainedAtSeconds = 0;
  }

  /** Like {@link readMessage}, with the publisher and time of a retained message that has them. */
  readRetained(): Message {
    this.readMessage();
    const { message } = this;
    const bytes = this.#bytes;
    if ((bytes[0] & EntryFlag.origin) === 0) return message;
    const laterBytes = (bytes[0] & EntryFlag.will ? 6 : 0) + (bytes[0] & EntryFlag.account ? 2 : 0);
    const nameEnd = readUint32(bytes, 1) - laterBytes - originTailBytes;
    message.publisher = readPublisher(bytes, nameEnd - readUint16(bytes, nameEnd), nameEnd);
    message.retainedAtSeconds = readUint32(bytes, nameEnd + 2);
    return message;
  }
}
