/**
 * The dead letters of one flow, in the stream `dead-NAME`. Each chunk is one event in JSON: new
 * letters, letters that were retried, or keys that got a newer value. Payloads stay on the disk.
 */

import type { Reader } from '@godwit/broker';
import { Serializer } from '@godwit/runtime';
import type { Stream, StreamChunk, Streams } from '@godwit/storage';
import type { DeadLetter, KeyHistory } from '../run/flow-port.ts';
import { decodeMessage, type QueuedMessage, toQueued } from '../run/queued-message.ts';

const bytesMax = 8 * 1024 * 1024;
const fileBytes = 1024 * 1024;
const reasonLengthMax = 500;
/** Upper bounds on the letters in one chunk; a larger letter has a chunk to itself. */
const chunkLettersMax = 1000;
const chunkPacketBytesMax = 512 * 1024;

interface Event {
  /** Letters have the ids from the chunk's `first` on. Packets are in base64. */
  readonly letters?: readonly (Omit<DeadLetter, 'packet'> & { readonly packet: string })[];
  readonly retriedUpTo?: number;
  readonly written?: readonly [key: string, origin: number][];
}

/** The part of an event that stays in memory. */
interface Summary extends Pick<Event, 'written'> {
  readonly chunk: StreamChunk;
  readonly letters: readonly Pick<DeadLetter, 'number' | 'origin' | 'key'>[];
}

export interface StoredLetter {
  readonly id: number;
  readonly reason: string;
  readonly message: QueuedMessage;
}

export class DeadLetters {
  /** Letters that gave way to newer ones since the start, the last retry or the last clearing. */
  evicted = 0;
  readonly #stream: Stream;
  readonly #turns = new Serializer();
  #summaries: Summary[] = [];
  #bytes = 0;
  #nextId = 1;
  #retriedUpTo = 0;

  static async open(streams: Streams, flow: string): Promise<DeadLetters> {
    const letters = new DeadLetters(await streams.open(`dead-${flow}`, fileBytes));
    for (const chunk of letters.#stream.chunks) letters.#note(chunk, await letters.#read(chunk));
    await letters.#evict();
    letters.evicted = 0;
    return letters;
  }

  private constructor(stream: Stream) {
    this.#stream = stream;
  }

  get count(): number {
    return this.#summaries.reduce((sum, summary) => sum + this.#openIn(summary), 0);
  }

  /** The numbers above `after` that have a letter, and the history of each letter's key. */
  index(after: number): Promise<{ buried: Set<number>; histories: Map<string, KeyHistory> }> {
    return this.#turns.run(async () => {
      const buried = new Set<number>();
      const histories = new Map<string, KeyHistory>();
      const raise = (key: string, field: keyof KeyHistory, origin: number): void => {
        const history = histories.get(key) ?? { dead: 0, written: 0 };
        history[field] = Math.max(history[field], origin);
        histories.set(key, history);
      };
      for (const { letters, written = [] } of this.#summaries) {
        for (const [key, origin] of written) raise(key, 'written', origin);
        for (const { number, origin, key } of letters) {
          if (number > after) buried.add(number);
          raise(key, 'dead', origin);
        }
      }
      return { buried, histories };
    });
  }

  add(letters: readonly DeadLetter[]): Promise<void> {
    return this.#turns.run(async () => {
      for (const group of inChunks(letters)) {
        const stored = group.map(letter => ({
          ...letter,
          reason: letter.reason.slice(0, reasonLengthMax),
          packet: Buffer.from(letter.packet).toString('base64'),
        }));
        await this.#append({ letters: stored });
        await this.#evict();
      }
    });
  }

  noteWritten(written: Event['written']): Promise<void> {
    return this.#turns.run(() => this.#append({ written }));
  }

  /** The newest letters first. */
  newest(limit: number): Promise<StoredLetter[]> {
    return this.#turns.run(async () => {
      const found: StoredLetter[] = [];
      for (const summary of this.#summaries.toReversed()) {
        if (found.length >= limit) break;
        found.push(...(await this.#openLetters(summary)).reverse());
      }
      return found.slice(0, limit);
    });
  }

  /** Queues the letters again, oldest first, while the flow has room. Resolves with their count. */
  retry(reader: Reader): Promise<number> {
    return this.#turns.run(async () => {
      const letters: StoredLetter[] = [];
      for (const summary of this.#summaries) letters.push(...(await this.#openLetters(summary)));
      let count = 0;
      while (count < letters.length) {
        const part = letters.slice(count, count + chunkLettersMax);
        const added = await reader.add(
          part.map(({ message }) => toQueued(message, message.origin, message.timeMs)),
        );
        if (added === 0) break;
        count += added;
        await this.#append({ retriedUpTo: letters[count - 1].id });
      }
      this.evicted = 0;
      return count;
    });
  }

  /** Deletes all letters. Resolves with their count. */
  clear(): Promise<number> {
    return this.#turns.run(async () => {
      const { count } = this;
      await this.#stream.trim(this.#nextId);
      this.#summaries = [];
      this.#bytes = 0;
      this.evicted = 0;
      return count;
    });
  }

  async #append(event: Event): Promise<void> {
    const bytes = Buffer.from(JSON.stringify(event));
    this.#note(await this.#stream.append(this.#nextId, event.letters?.length ?? 1, bytes), event);
  }

  #note(chunk: StreamChunk, { letters = [], written, retriedUpTo }: Event): void {
    const kept = letters.map(({ number, origin, key }) => ({ number, origin, key }));
    this.#summaries.push({ chunk, letters: kept, written });
    this.#bytes += chunk.byteLength;
    this.#nextId = chunk.first + chunk.count;
    this.#retriedUpTo = retriedUpTo ?? this.#retriedUpTo;
  }

  async #evict(): Promise<void> {
    if (this.#bytes <= bytesMax) return;
    const newest =
      this.#summaries.findLast(({ letters }) => letters.length > 0) ?? this.#summaries.at(-1);
    while (this.#bytes > bytesMax && this.#summaries[0] !== newest) {
      const oldest = this.#summaries.shift()!;
      this.#bytes -= oldest.chunk.byteLength;
      this.evicted += this.#openIn(oldest);
    }
    await this.#stream.trim(this.#summaries[0].chunk.first - 1);
  }

  /** How many letters of an event have not been retried. */
  #openIn({ chunk, letters }: Summary): number {
    return Math.max(0, letters.length - Math.max(0, this.#retriedUpTo + 1 - chunk.first));
  }

  async #openLetters(summary: Summary): Promise<StoredLetter[]> {
    const open = this.#openIn(summary);
    if (open === 0) return [];
    const { letters = [] } = await this.#read(summary.chunk);
    return letters
      .map(({ packet, origin, timeMs, reason }, index) => ({
        id: summary.chunk.first + index,
        reason,
        message: decodeMessage(Buffer.from(packet, 'base64'), origin, timeMs),
      }))
      .slice(-open);
  }

  async #read(chunk: StreamChunk): Promise<Event> {
    return JSON.parse(new TextDecoder().decode(await this.#stream.read(chunk)));
  }
}

function* inChunks(letters: readonly DeadLetter[]): Generator<DeadLetter[]> {
  let start = 0;
  let bytes = 0;
  for (const [index, { packet }] of letters.entries()) {
    bytes += packet.length;
    const end = index + 1;
    if (bytes < chunkPacketBytesMax && end - start < chunkLettersMax && end < letters.length)
      continue;
    yield letters.slice(start, end);
    [start, bytes] = [end, 0];
  }
}
