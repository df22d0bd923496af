/**
 * A bounded list of audit entries in memory, with a copy in a stream of the storage engine. A chunk
 * of that stream is a JSON array of entries. Entries that find no room on the disk stay in memory, and
 * are stored together with a later one.
 */
import type { AuditEntry, AuditStream, AuditStreams } from '../audit-entry.ts';

export interface ShelvedEntry {
  /** Orders the entries of all shelves, whatever the clock has done. */
  number: number;
  readonly entry: AuditEntry;
  readonly bytes: number;
}

const entriesMax = 10_000;
const fileBytes = 1024 * 1024;
/** Encoding a chunk holds up all clients, so it ends with the entry that brings it to this size. */
const chunkBytesMax = 256 * 1024;

export class AuditShelf {
  /** The oldest first. */
  entries: ShelvedEntry[] = [];
  readonly #name: string;
  readonly #bytesMax: number;
  #bytes = 0;
  /** The number of the newest entries that are not stored yet. */
  #unstored = 0;
  #stream: AuditStream | null = null;

  /** @param name of the stream */
  constructor(name: string, bytesMax: number) {
    this.#name = name;
    this.#bytesMax = bytesMax;
  }

  add(number: number, entry: AuditEntry): void {
    this.#unstored += 1;
    this.#push(shelved(number, entry));
  }

  /** Reads the entries of earlier runs. Pass them to {@link prepend}. */
  async read(streams: AuditStreams): Promise<ShelvedEntry[]> {
    const stream = await streams.open(this.#name, fileBytes);
    const found: ShelvedEntry[] = [];
    for (const chunk of [...stream.chunks]) {
      const text = await stream.read(chunk).then(
        bytes => new TextDecoder().decode(bytes),
        error => {
          // The engine removes a damaged chunk, and reports the loss.
          if (stream.chunks.includes(chunk)) throw error;
          return '[]';
        },
      );
      for (const { number, ...entry } of JSON.parse(text)) found.push(shelved(number, entry));
    }
    this.#stream = stream;
    return found;
  }

  /** Puts stored entries before those of this run, whose numbers grow by `shift`. */
  prepend(stored: readonly ShelvedEntry[], shift: number): void {
    const own = this.entries;
    for (const one of own) one.number += shift;
    this.entries = [];
    this.#bytes = 0;
    for (const one of [...stored, ...own]) this.#push(one);
  }

  /** Stores the new entries, and deletes those beyond the bounds. Make one call at a time. */
  async store(): Promise<void> {
    const stream = this.#stream;
    const count = Math.min(this.#unstored, this.entries.length);
    if (stream === null || count === 0) return;
    const rows: object[] = [];
    let chunkBytes = 0;
    for (const { number, entry, bytes } of this.entries.slice(-count)) {
      if (chunkBytes >= chunkBytesMax) break;
      chunkBytes += bytes;
      rows.push({ number, ...entry });
    }
    const taken = this.#unstored - count + rows.length;
    const last = stream.chunks.at(-1);
    const first = Math.max(
      last === undefined ? 0 : last.first + last.count,
      (stream.lostUpTo ?? 0) + 1,
    );
    // Trimming comes first, because it may make the room for the new chunk.
    await stream.trim(first + count - 1 - this.entries.length);
    await stream.append(first, rows.length, Buffer.from(JSON.stringify(rows)));
    this.#unstored -= taken;
    if (rows.length < count) await this.store();
  }

  #push(one: ShelvedEntry): void {
    this.entries.push(one);
    this.#bytes += one.bytes;
    while (this.entries.length > entriesMax || this.#bytes > this.#bytesMax) {
      this.#bytes -= this.entries.shift()!.bytes;
    }
  }
}

function shelved(number: number, entry: AuditEntry): ShelvedEntry {
  return { number, entry, bytes: Buffer.byteLength(JSON.stringify(entry)) };
}
