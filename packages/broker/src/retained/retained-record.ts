/**
 * The layout of a small retained message in a tree node: five words (seven with an expiry), the
 * message from its topic to the end of its payload, and the publisher's name. The topic's last
 * level is the node's key.
 *
 *     word 0   end of the topic u16, start of the properties u16
 *     word 1   end of the properties u16, start of the payload u16
 *     word 2   end of the payload u16, Message Expiry Interval u16 (0: it has none)
 *     word 3   length of the publisher's name u16, QoS 2 bits, account 14 bits
 *     word 4   wall time in seconds at which it was retained
 *     5 and 6  wall time in milliseconds at which it expires: the part above 32 bits, the rest
 *
 * Offsets count from the topic's first byte.
 */
import type { QoS } from '@godwit/protocol';
import { copyBytes, decodeUtf8, utf8Length, writeUtf8 } from '@godwit/protocol/internal';
import type { ByteTable } from '@godwit/runtime/byte-table';
import type { Message } from '../message/message.ts';
import { storedPublisher } from '../message/stored-publisher.ts';

const plainBytes = 20;
const expiringBytes = 28;
const roomBytes = 256;
const two32 = 2 ** 32;

export class RetainedRecords {
  readonly #table: ByteTable;
  /** Caches the last name, because consecutive messages tend to have the same publisher. */
  #publisher: string;
  #name: Uint8Array;

  constructor(table: ByteTable) {
    this.#table = table;
    this.#publisher = '';
    this.#name = new Uint8Array(0);
  }

  /** @param message smaller than 32 KiB */
  write(node: number, message: Message, atSeconds: number): void {
    const table = this.#table;
    const { bytes, topicStart, topicEnd, size, messageExpiryAt, expiresAtMs, publisher } = message;
    const headBytes = messageExpiryAt < 0 ? plainBytes : expiringBytes;
    const name = publisher === this.#publisher ? this.#name : this.#rename(publisher);
    const topicBytes = topicEnd - topicStart;
    table.rewrite(node, headBytes + size + name.length, headBytes + topicBytes);
    const { words, start } = table;
    const at = start >> 2;
    words[at] = topicBytes | ((message.propertiesStart - topicStart) << 16);
    words[at + 1] =
      (message.propertiesEnd - topicStart) | ((message.payloadStart - topicStart) << 16);
    words[at + 2] = size | (messageExpiryAt < 0 ? 0 : (messageExpiryAt - topicStart) << 16);
    words[at + 3] = name.length | (message.qos << 16) | (message.account << 18);
    words[at + 4] = atSeconds;
    if (messageExpiryAt >= 0) {
      words[at + 5] = expiresAtMs / two32;
      words[at + 6] = expiresAtMs;
    }
    copyBytes(bytes, topicStart, message.payloadEnd, table.bytes, start + headBytes);
    copyBytes(name, 0, name.length, table.bytes, start + headBytes + size);
  }

  /** The size of a node's message. */
  size(node: number): number {
    const table = this.#table;
    table.open(node);
    return table.words[(table.start >> 2) + 2] & 0xffff;
  }

  /** The account of a node's message. */
  account(node: number): number {
    const table = this.#table;
    table.open(node);
    return table.words[(table.start >> 2) + 3] >>> 18;
  }

  /** Copies a node's message into the passing `message`, whose buffer grows as needed. */
  read(node: number, message: Message): void {
    const table = this.#table;
    table.open(node);
    const { words, start } = table;
    const at = start >> 2;
    const size = words[at + 2] & 0xffff;
    const expiryAt = words[at + 2] >>> 16;
    const from = start + (expiryAt === 0 ? plainBytes : expiringBytes);
    message.forget();
    if (message.bytes.length < size) message.bytes = new Uint8Array(Math.max(roomBytes, 2 * size));
    copyBytes(table.bytes, from, from + size, message.bytes, 0);
    message.topicEnd = words[at] & 0xffff;
    message.propertiesStart = words[at] >>> 16;
    message.propertiesEnd = words[at + 1] & 0xffff;
    message.payloadStart = words[at + 1] >>> 16;
    message.payloadEnd = size;
    message.qos = ((words[at + 3] >>> 16) & 3) as QoS;
    message.retain = true;
    message.account = words[at + 3] >>> 18;
    message.publisher = this.#nameAt(from + size, words[at + 3] & 0xffff);
    message.retainedAtSeconds = words[at + 4] >>> 0;
    message.messageExpiryAt = expiryAt === 0 ? -1 : expiryAt;
    message.expiresAtMs =
      expiryAt === 0 ? 0 : (words[at + 5] >>> 0) * two32 + (words[at + 6] >>> 0);
  }

  #nameAt(at: number, length: number): string {
    const { bytes } = this.#table;
    const name = this.#name;
    let same = name.length === length ? 0 : -1;
    while (same >= 0 && same < length) same = name[same] === bytes[at + same] ? same + 1 : -1;
    if (same < 0) {
      this.#name = bytes.slice(at, at + length);
      this.#publisher = decodeUtf8(bytes, at, at + length);
    }
    return this.#publisher;
  }

  #rename(given: string): Uint8Array {
    const publisher = storedPublisher(given);
    const name = new Uint8Array(utf8Length(publisher));
    writeUtf8(name, 0, publisher);
    this.#publisher = publisher;
    this.#name = name;
    return name;
  }
}
