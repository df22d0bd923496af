/**
 * Keeps the start of the last message on each of a client's latest topics, also after the client has
 * left. It is a cache in memory: when it is full, the clients that have been silent longest are evicted.
 */

import type { QoS } from '@godwit/protocol';
import type { DatelessClock } from '@godwit/runtime';
import type { Route } from '../routing/route.ts';
import { clientKey, isOfTenant, type NamedClient, tenantOf } from '../shares/qualified-name.ts';

/** The topics that are kept for each client. */
export const lastTopicsMax = 8;
/** The bytes that are kept of each payload. */
const previewBytesMax = 128;
/** A longer topic or client identifier is not kept, so that one client cannot fill the cache. */
const nameLengthMax = 512;
/** Estimated memory of a client and of a topic, apart from their names and previews. */
const clientBytes = 500;
const topicBytes = 120;
/** A client moves to the end of the eviction order at most this often. */
const reorderMs = 10_000;
/** A full cache shrinks to this fraction, because each eviction first walks over the deleted keys. */
const keptFraction = 0.99;
/** Clients that a listing visits before other work gets a turn. */
const listedAtOnce = 500;

const none = new Uint8Array(0);

/** A message whose payload lies in borrowed bytes. */
export interface SentMessage {
  readonly route: Route;
  readonly bytes: Uint8Array;
  readonly payloadStart: number;
  readonly payloadEnd: number;
  readonly qos: QoS;
  readonly retain: boolean;
}

interface LastMessage extends NamedClient {
  readonly topic: string;
  /** Calendar time. */
  readonly atMs: number;
  readonly qos: QoS;
  readonly retain: boolean;
  readonly payloadBytes: number;
  readonly preview: Uint8Array;
}

interface LastMessageQuery {
  readonly clientId?: string | undefined;
  readonly mountPoint?: string | undefined;
  readonly isWanted: (topic: string) => boolean;
  readonly limit: number;
}

interface Slot {
  topic: string;
  /** The route's hash, which compares faster than the topic. */
  hash: number;
  atMs: number;
  /** Orders the messages of one millisecond. */
  number: number;
  qos: QoS;
  retain: boolean;
  payloadBytes: number;
}

/** One client's entry. It has no slots while it is not in the cache. */
export interface ClientMessages {
  readonly key: string;
  readonly client: NamedClient;
  slots: Slot[];
  /** {@link previewBytesMax} bytes for each slot. */
  previews: Uint8Array;
  /** The part of the cache's size that this client has. */
  bytes: number;
  /** When the client last moved to the end of the eviction order. */
  orderedAtMs: number;
  /** When `BurstSampler` last copied all topics of a long burst. */
  sampledAtMs: number;
}

/** A connection, which remembers its client's entry. */
export interface Publisher {
  readonly client: NamedClient;
  lastMessages: ClientMessages | null;
}

export class LastMessages {
  /** The configured upper bound on the cache's size; the memory budget may allow less. */
  bytesMax = 0;
  readonly #clock: DatelessClock;
  /** By `clientKey`, in the order of eviction. */
  readonly #clients = new Map<string, ClientMessages>();
  #bytes = 0;
  #roomBytes = Number.POSITIVE_INFINITY;
  #count = 0;

  constructor(clock: DatelessClock) {
    this.#clock = clock;
  }

  /** Keeps the cache within `roomBytes` from now on. @returns its size */
  fit(roomBytes: number): number {
    this.#roomBytes = roomBytes;
    this.#evict();
    return this.#bytes;
  }

  add(from: Publisher, message: SentMessage, nowMs: number): void {
    const { route, bytes, payloadStart, payloadEnd } = message;
    if (Math.max(route.topic.length, from.client.clientId.length) > nameLengthMax) return;
    const entry = from.lastMessages?.slots.length ? from.lastMessages : this.#entryOf(from);
    if (Math.abs(nowMs - entry.orderedAtMs) >= reorderMs) {
      entry.orderedAtMs = nowMs;
      this.#clients.delete(entry.key);
      this.#clients.set(entry.key, entry);
    }
    const at = this.#slotOf(entry, route);
    const slot = entry.slots[at];
    this.#count += 1;
    slot.number = this.#count;
    slot.atMs = nowMs;
    slot.qos = message.qos;
    slot.retain = message.retain;
    slot.payloadBytes = payloadEnd - payloadStart;
    const { previews } = entry;
    const end = Math.min(payloadEnd, payloadStart + previewBytesMax);
    // A loop makes no view, and so no garbage.
    for (let i = payloadStart, j = at * previewBytesMax; i < end; i += 1, j += 1)
      previews[j] = bytes[i];
    this.#evict();
  }

  /** The entries of all clients. */
  values(): Iterable<ClientMessages> {
    return this.#candidates(undefined, undefined);
  }

  /** The matching messages, the newest first. */
  async list({ clientId, mountPoint, isWanted, limit }: LastMessageQuery): Promise<LastMessage[]> {
    let found: Found[] = [];
    const newest = (): Found[] => found.sort((a, b) => b.number - a.number).slice(0, limit);
    for (const [at, entry] of this.#candidates(clientId, mountPoint).entries()) {
      if ((at + 1) % listedAtOnce === 0) {
        found = newest();
        await new Promise<void>(next => this.#clock.defer(next));
      }
      const { client, slots } = entry;
      if ((clientId ?? client.clientId) !== client.clientId) continue;
      if (!isOfTenant(client, mountPoint)) continue;
      for (const slot of slots)
        if (isWanted(slot.topic)) found.push({ entry, slot, number: slot.number });
    }
    // A slot may have been reused or evicted while the walk paused.
    return newest()
      .filter(({ entry, slot }) => entry.slots.includes(slot) && isWanted(slot.topic))
      .map(({ entry, slot }) => messageOf(entry, slot));
  }

  /** A copy, because a client that publishes during a walk would be visited again. */
  #candidates(clientId: string | undefined, mountPoint: string | undefined): ClientMessages[] {
    if (clientId === undefined || mountPoint === undefined) return [...this.#clients.values()];
    const entry = this.#clients.get(clientKey({ clientId, mountPoint: mountPoint || undefined }));
    return entry === undefined ? [] : [entry];
  }

  #entryOf(from: Publisher): ClientMessages {
    const key = clientKey(from.client);
    let entry = this.#clients.get(key);
    if (entry === undefined) {
      const client = { clientId: from.client.clientId, ...tenantOf(from.client) };
      entry = { key, client, slots: [], previews: none, bytes: 0, orderedAtMs: 0, sampledAtMs: 0 };
      this.#clients.set(key, entry);
      this.#grow(entry, clientBytes + 2 * key.length);
    }
    from.lastMessages = entry;
    return entry;
  }

  /** The index of the topic's slot. A new topic gets a new slot, or else the oldest. */
  #slotOf(entry: ClientMessages, { topic, hash }: Route): number {
    const { slots } = entry;
    let oldest = 0;
    for (let at = 0; at < slots.length; at += 1) {
      if (slots[at].hash === hash && slots[at].topic === topic) return at;
      if (slots[at].number < slots[oldest].number) oldest = at;
    }
    if (slots.length === lastTopicsMax) {
      this.#grow(entry, topic.length - slots[oldest].topic.length);
      slots[oldest].topic = topic;
      slots[oldest].hash = hash;
      return oldest;
    }
    const previews = new Uint8Array(entry.previews.length + previewBytesMax);
    previews.set(entry.previews);
    entry.previews = previews;
    // `push` would reserve room for 17 slots.
    entry.slots = slots.concat({
      topic,
      hash,
      atMs: 0,
      number: 0,
      qos: 0,
      retain: false,
      payloadBytes: 0,
    });
    this.#grow(entry, topicBytes + previewBytesMax + topic.length);
    return slots.length;
  }

  #grow(entry: ClientMessages, bytes: number): void {
    entry.bytes += bytes;
    this.#bytes += bytes;
  }

  #evict(): void {
    const bytesMax = Math.min(this.bytesMax, this.#roomBytes);
    if (this.#bytes <= bytesMax) return;
    const keptBytes = bytesMax * keptFraction;
    for (const entry of this.#clients.values()) {
      if (this.#bytes <= keptBytes) return;
      this.forget(entry);
    }
  }

  /** Removes a client's messages. */
  forget(entry: ClientMessages): void {
    if (entry.slots.length === 0) return;
    this.#clients.delete(entry.key);
    this.#grow(entry, -entry.bytes);
    entry.slots = [];
    entry.previews = none;
  }
}

interface Found {
  readonly entry: ClientMessages;
  readonly slot: Slot;
  readonly number: number;
}

function messageOf({ client, slots, previews }: ClientMessages, slot: Slot): LastMessage {
  const { topic, atMs, qos, retain, payloadBytes } = slot;
  const start = slots.indexOf(slot) * previewBytesMax;
  const preview = previews.slice(start, start + Math.min(payloadBytes, previewBytesMax));
  return { ...client, topic, atMs: Math.floor(atMs), qos, retain, payloadBytes, preview };
}
