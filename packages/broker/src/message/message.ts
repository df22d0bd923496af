/**
 * An application message, as offsets into bytes that are never decoded. There are three kinds:
 * - `live`: one reused object that carries a PUBLISH to all its receivers;
 * - `passing`: a reused object that carries a retained message to one receiver;
 * - `kept`: a lasting copy. {@link Message.kept} makes one, which all receivers share.
 */
import type { PublishParts, QoS } from '@godwit/protocol';
import {
  copyBytes,
  decodeUtf8,
  type PublishView,
  packetIdOffset,
  publishFrameSize,
  variableByteIntegerLength,
  writePublishHead,
  writeVariableByteInteger,
} from '@godwit/protocol/internal';
import type { CopyArena } from './copy-arena.ts';
import { FrameCache } from './frame-cache.ts';
import { publishHeader } from './publish-header.ts';
import { SharedBlock } from './shared-block.ts';

const none = new Uint8Array(0);
/** A Topic Alias property: identifier and two bytes. */
const aliasBytes = 3;
/** The most bytes of a PUBLISH before its topic: the first byte, the Remaining Length and the topic's length. */
const topicStartMax = 7;
/** A large payload is copied for this many receivers, up to this size in bytes. */
const payloadCopiesMax = 2;
const copiedPayloadBytesMax = 1024 * 1024;

/** The reused result of {@link Message.withoutTopic}. */
const topicless = {
  bytes: none as Uint8Array,
  topicStart: 0,
  topicEnd: 0,
  propertiesStart: 0,
  propertiesEnd: 0,
  payloadStart: 0,
  payloadEnd: 0,
};

export class Message implements PublishParts {
  bytes: Uint8Array;
  topicStart: number;
  topicEnd: number;
  propertiesStart: number;
  propertiesEnd: number;
  payloadStart: number;
  payloadEnd: number;
  /** Offset of the four bytes of Message Expiry Interval in `bytes`, or -1. */
  messageExpiryAt: number;
  qos: QoS;
  retain: boolean;
  /** Client identifier of the publisher, for No Local; '' when the broker itself published. */
  publisher: string;
  /** Wall time at which the message expires; 0 when it never does. */
  expiresAtMs: number;
  /** The wall time at which the message was retained; 0 if unknown. */
  retainedAtSeconds: number;
  /** The account in `RetainedAccounts` that the message counts against if it is retained. */
  account: number;
  /** Id of the stored will that this message publishes; 0 for other messages. */
  willId: number;
  /** The message is a will that is being published. Copies do not inherit this. */
  isWill: boolean;
  /** Frames encoded for the receivers of a live message; null for any other. */
  readonly frames: FrameCache | null;
  /** The number of queues that hold this kept message. */
  holders: number;
  /** Deliveries of this message, queued or in flight, that the memory budget counts. */
  deliveries: number;
  /** The allocator for {@link kept}; null gives each copy its own memory. */
  readonly #arena: CopyArena | null;
  /** The bytes are borrowed and will be overwritten. */
  readonly #isPassing: boolean;
  /** Decoded on first use. */
  #topic: string | null;
  #kept: Message | null;
  #payload: SharedBlock | null;

  constructor(kind: 'live' | 'passing' | 'kept', arena: CopyArena | null = null) {
    this.bytes = none;
    this.topicStart = 0;
    this.topicEnd = 0;
    this.propertiesStart = 0;
    this.propertiesEnd = 0;
    this.payloadStart = 0;
    this.payloadEnd = 0;
    this.messageExpiryAt = -1;
    this.qos = 0;
    this.retain = false;
    this.publisher = '';
    this.expiresAtMs = 0;
    this.retainedAtSeconds = 0;
    this.account = 0;
    this.willId = 0;
    this.isWill = false;
    this.frames = kind === 'live' ? new FrameCache() : null;
    this.holders = 0;
    this.deliveries = 0;
    this.#arena = arena;
    this.#isPassing = kind !== 'kept';
    this.#topic = null;
    this.#kept = null;
    this.#payload = null;
  }

  get topic(): string {
    this.#topic ??= decodeUtf8(this.bytes, this.topicStart, this.topicEnd);
    return this.#topic;
  }

  /** Approximate size of a kept copy, in bytes. */
  get size(): number {
    return this.payloadEnd - this.topicStart;
  }

  get payloadSize(): number {
    return this.payloadEnd - this.payloadStart;
  }

  /** A view of the payload, which is valid as long as the message is. */
  get payload(): Uint8Array {
    return this.bytes.subarray(this.payloadStart, this.payloadEnd);
  }

  /**
   * Points the message at the packet in `view`, without copying. For a packet with a Topic Alias
   * or a changed topic, use {@link setWithTopic}.
   *
   * @param frameStart offset of the packet's first byte; the packet ends with its payload
   * @param withProperties the packet is in the format of MQTT 5.0
   */
  setView(
    view: PublishView,
    topic: string,
    publisher: string,
    frameStart: number,
    withProperties: boolean,
  ): void {
    this.#topic = topic;
    this.#show(view);
    this.publisher = publisher;
    this.expiresAtMs = 0;
    this.#kept = null;
    this.frames!.reset();
    this.frames!.adopt(view.bytes, frameStart, view.payloadEnd, withProperties, view.qos > 0);
  }

  /**
   * Copies a PUBLISH with another topic, and without its Topic Alias, which is valid on one connection only.
   * @param space memory for the copy, if it fits. There it is a whole packet, which receivers need not encode again.
   * @param withProperties the packet is in the format of MQTT 5.0
   */
  setWithTopic(
    view: PublishView,
    { topic, topicBytes }: { readonly topic: string; readonly topicBytes: Uint8Array },
    publisher: string,
    space: Uint8Array,
    withProperties: boolean,
  ): void {
    const { topicAliasAt, messageExpiryAt, propertiesStart: from, propertiesEnd, qos } = view;
    const cutAt = topicAliasAt < 0 ? propertiesEnd : topicAliasAt;
    const cutBytes = topicAliasAt < 0 ? 0 : aliasBytes;
    const propertiesSize = propertiesEnd - from - cutBytes;
    const topicEnd = topicStartMax + topicBytes.length;
    const idEnd = topicEnd + (qos > 0 ? 2 : 0);
    const propertiesStart =
      idEnd + (withProperties ? variableByteIntegerLength(propertiesSize) : 0);
    const payloadStart = propertiesStart + propertiesSize;
    const size = payloadStart + view.payloadEnd - view.payloadStart;
    const bytes = size <= space.length ? space : Buffer.allocUnsafe(size);
    copyBytes(topicBytes, 0, topicBytes.length, bytes, topicStartMax);
    for (let at = topicEnd; at < idEnd; at += 1) bytes[at] = 1;
    if (withProperties) writeVariableByteInteger(bytes, idEnd, propertiesSize);
    copyBytes(view.bytes, from, cutAt, bytes, propertiesStart);
    copyBytes(view.bytes, cutAt + cutBytes, propertiesEnd, bytes, propertiesStart + cutAt - from);
    copyBytes(view.bytes, view.payloadStart, view.payloadEnd, bytes, payloadStart);
    this.#topic = topic;
    this.bytes = bytes;
    this.topicStart = topicStartMax;
    this.topicEnd = topicEnd;
    this.propertiesStart = propertiesStart;
    this.propertiesEnd = payloadStart;
    this.payloadStart = payloadStart;
    this.payloadEnd = size;
    const shift = propertiesStart - from - (messageExpiryAt > cutAt ? cutBytes : 0);
    this.messageExpiryAt = messageExpiryAt < 0 ? -1 : messageExpiryAt + shift;
    this.qos = view.qos;
    this.retain = view.retain;
    this.publisher = publisher;
    this.expiresAtMs = 0;
    this.#kept = null;
    this.frames!.reset();
    if (bytes === space)
      this.frames!.adopt(bytes, this.#writeFixedHeader(), size, withProperties, qos > 0);
  }

  /** Writes the bytes of a packet that come before its topic. @returns where the packet starts */
  #writeFixedHeader(): number {
    const { bytes, topicStart } = this;
    const [bodyStart, topicSize] = [topicStart - 2, this.topicEnd - topicStart];
    const bodySize = this.payloadEnd - bodyStart;
    const start = bodyStart - variableByteIntegerLength(bodySize) - 1;
    bytes[start] = publishHeader(this.qos, this.retain, false);
    writeVariableByteInteger(bytes, start + 1, bodySize);
    bytes[bodyStart] = topicSize >> 8;
    bytes[bodyStart + 1] = topicSize;
    return start;
  }

  /**
   * Makes this live message a copy of `from`, with encoded properties after those that it has. The
   * copy is a whole MQTT 5.0 packet, so receivers need not encode it again.
   * @param space memory for the copy, if it fits
   */
  setWithProperties(from: Message, added: Uint8Array, space: Uint8Array = none): void {
    const hasId = from.qos > 0;
    const size = publishFrameSize(from, true, hasId, added.length);
    // A packet that outgrows MQTT's largest size needs one more byte for its length.
    const bytes = size < space.length ? space : Buffer.allocUnsafe(size + 1);
    const header = publishHeader(from.qos, from.retain, false);
    const payloadStart = writePublishHead(bytes, 0, from, header, hasId ? 1 : 0, true, added);
    const addedAt = payloadStart - added.length;
    const propertiesStart = addedAt - (from.propertiesEnd - from.propertiesStart);
    if (propertiesStart < addedAt) {
      // The head was written with the added properties first.
      bytes.copyWithin(propertiesStart, propertiesStart + added.length, payloadStart);
      bytes.set(added, addedAt);
    }
    copyBytes(from.bytes, from.payloadStart, from.payloadEnd, bytes, payloadStart);
    this.#topic = from.#topic;
    this.bytes = bytes;
    this.topicEnd = packetIdOffset(bytes, 0);
    this.topicStart = this.topicEnd - (from.topicEnd - from.topicStart);
    this.propertiesStart = propertiesStart;
    this.propertiesEnd = payloadStart;
    this.payloadStart = payloadStart;
    this.payloadEnd = payloadStart + from.payloadSize;
    this.messageExpiryAt =
      from.messageExpiryAt < 0 ? -1 : propertiesStart + from.messageExpiryAt - from.propertiesStart;
    this.qos = from.qos;
    this.retain = from.retain;
    this.publisher = from.publisher;
    this.#kept = null;
    this.frames!.reset();
    this.frames!.adopt(bytes, 0, this.payloadEnd, true, hasId);
  }

  /**
   * Points a message that is not live at a stored PUBLISH, whose bytes never change. It does not
   * set `expiresAtMs`.
   */
  setStored(view: PublishView): void {
    this.#topic = null;
    this.#payload = null;
    this.#show(view);
  }

  #show(view: PublishView): void {
    this.bytes = view.bytes;
    this.topicStart = view.topicStart;
    this.topicEnd = view.topicEnd;
    this.propertiesStart = view.propertiesStart;
    this.propertiesEnd = view.propertiesEnd;
    this.payloadStart = view.payloadStart;
    this.payloadEnd = view.payloadEnd;
    this.messageExpiryAt = view.messageExpiryAt;
    this.qos = view.qos;
    this.retain = view.retain;
  }

  /** Clears the cached topic and copy before a passing message is reused. */
  forget(): void {
    this.#topic = null;
    this.#kept = null;
  }

  /** Drops this reused object's references to its last message, so that the memory can be freed. */
  release(): void {
    this.forget();
    this.frames?.reset();
    this.#payload = null;
    this.bytes = none;
    topicless.bytes = none;
  }

  /** The message's parts with an empty topic, for use with an alias. Valid until the next call. */
  withoutTopic(): PublishParts {
    topicless.bytes = this.bytes;
    topicless.propertiesStart = this.propertiesStart;
    topicless.propertiesEnd = this.propertiesEnd;
    topicless.payloadStart = this.payloadStart;
    topicless.payloadEnd = this.payloadEnd;
    return topicless;
  }

  /** Starts the countdown of Message Expiry Interval, if the message has one. */
  startExpiry(steadyMs: number): void {
    if (this.messageExpiryAt < 0) return;
    this.expiresAtMs = steadyMs + readUint32(this.bytes, this.messageExpiryAt) * 1000;
  }

  /** Whether it is too late to start delivering the message. [MQTT-3.3.2-5] */
  isExpired(steadyMs: number): boolean {
    return this.expiresAtMs !== 0 && this.expiresAtMs <= steadyMs;
  }

  /**
   * Like {@link isExpired}, for a message that waits for a subscriber. The expiry of an offline
   * presence record only ends its retention: dropping it would leave the subscriber with "online".
   */
  isExpiredInQueue(steadyMs: number): boolean {
    return this.isExpired(steadyMs) && !this.topic.startsWith('$presence/');
  }

  /**
   * The Message Expiry Interval to send: the received interval minus the time spent waiting, and
   * never more than was received. The message must have an expiry. [MQTT-3.3.2-6]
   */
  remainingSeconds(steadyMs: number): number {
    const seconds = Math.max(0, Math.ceil((this.expiresAtMs - steadyMs) / 1000));
    return Math.min(seconds, readUint32(this.bytes, this.messageExpiryAt));
  }

  /** How much of its Message Expiry Interval has passed. The message must have an expiry. */
  ageMs(steadyMs: number): number {
    const intervalMs = readUint32(this.bytes, this.messageExpiryAt) * 1000;
    return Math.max(0, steadyMs + intervalMs - this.expiresAtMs);
  }

  /**
   * The message with the same deadline, and an interval without the whole seconds that have passed.
   * Encoded frames and readers know only the interval. The message must have an expiry.
   */
  withRemainingExpiry(steadyMs: number): Message {
    if (this.ageMs(steadyMs) < 1000 || this.isExpired(steadyMs)) return this;
    const copy = this.copy();
    new DataView(copy.bytes.buffer).setUint32(
      copy.messageExpiryAt,
      this.remainingSeconds(steadyMs),
    );
    return copy;
  }

  /** A lasting copy of the message. All callers get the same copy. */
  kept(): Message {
    if (!this.#isPassing) return this;
    this.#kept ??= this.#copy(this.#arena);
    return this.#kept;
  }

  /**
   * Whether the next receiver of a large payload gets {@link sharedPayload}. The first receivers
   * of a live message copy it into pooled slabs, because a block of its own would soon be garbage.
   */
  sharesPayload(): boolean {
    const { frames, payloadSize } = this;
    if (frames === null || this.#kept !== null || payloadSize > copiedPayloadBytesMax) return true;
    frames.payloadCopies += 1;
    return frames.payloadCopies > payloadCopiesMax;
  }

  /** The payload of the {@link kept} copy, which outboxes can write without copying. */
  sharedPayload(): SharedBlock {
    const kept = this.kept();
    kept.#payload ??= new SharedBlock(kept.bytes.subarray(kept.payloadStart, kept.payloadEnd));
    return kept.#payload;
  }

  /** Whether an outbox holds the {@link sharedPayload}. */
  get isBeingSent(): boolean {
    return (this.#kept ?? this).#payload?.isHeld === true;
  }

  /** A new lasting copy with its own memory. */
  copy(): Message {
    return this.#copy(null);
  }

  #copy(arena: CopyArena | null): Message {
    const copy = new Message('kept');
    const { size, topicStart } = this;
    const at = arena === null ? 0 : arena.copy(this.bytes, topicStart, this.payloadEnd);
    const base = topicStart - at;
    copy.#topic = this.#topic;
    copy.bytes = arena === null ? new Uint8Array(size) : arena.bytes;
    if (arena === null) copyBytes(this.bytes, topicStart, this.payloadEnd, copy.bytes, 0);
    copy.topicStart = at;
    copy.topicEnd = this.topicEnd - base;
    copy.propertiesStart = this.propertiesStart - base;
    copy.propertiesEnd = this.propertiesEnd - base;
    copy.payloadStart = this.payloadStart - base;
    copy.payloadEnd = this.payloadEnd - base;
    copy.messageExpiryAt = this.messageExpiryAt < 0 ? -1 : this.messageExpiryAt - base;
    copy.qos = this.qos;
    copy.retain = this.retain;
    copy.publisher = this.publisher;
    copy.expiresAtMs = this.expiresAtMs;
    copy.retainedAtSeconds = this.retainedAtSeconds;
    copy.account = this.account;
    copy.willId = this.willId;
    return copy;
  }
}

function readUint32(bytes: Uint8Array, at: number): number {
  return bytes[at] * 0x1000000 + ((bytes[at + 1] << 16) | (bytes[at + 2] << 8) | bytes[at + 3]);
}
