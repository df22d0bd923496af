/**
 * The tests that every transport must pass. A transport's test file calls {@link
 * byteStreamContract} with a function that makes two connected ends.
 */
import { strict as assert } from 'node:assert';
import { test } from 'node:test';
import type { ByteStream, StreamHandlers } from '../stream/byte-stream.ts';

/** Two connected ends, neither opened yet. */
export interface StreamPair {
  readonly near: ByteStream;
  readonly far: ByteStream;
  /** Frees the pair's resources, once both ends are closed. */
  close(): Promise<void>;
}

/** More than the kernel takes in between two sockets while nobody reads. */
const socketBacklogBytes = 16_000_000;

type Case = (near: ByteStream, far: ByteStream, backlogBytes: number) => Promise<void>;

/**
 * Registers the contract's tests with node:test under `name`.
 *
 * @param backlogBytes more than the ends and the way between them take in while nobody reads; up
 *   to 16,000,000, which is enough for sockets
 */
export function byteStreamContract(
  name: string,
  makePair: () => Promise<StreamPair>,
  backlogBytes: number = socketBacklogBytes,
): void {
  const cases: [string, Case][] = [
    ['delivers any sizes in order, both ways', deliversInOrder],
    ['keeps what comes before open', keepsUntilOpen],
    ['calls done once for every block, in order', callsDoneInOrder],
    ['holds corked blocks back and sends them in order', corks],
    ['stops at pause, keeps the rest at the writer, drains after resume', pauses],
    ['tryWrite sends exactly the bytes that it counts, and overtakes no write', triesWrites],
    ['end sends everything first, then closes both ends without error', endFlushes],
    ['end sends everything to a peer that is done, too', endAloneFlushes],
    ['end lets the peer write on, and drops it', endDropsInput],
    ['end closes a paused stream', endWhilePaused],
    ['destroy gives every block back and silences the handlers', destroys],
    ['destroy inside onData is the last of it', destroysInHandler],
    ['the peer learns of destroy', destroyReachesPeer],
    ['write after the end only calls done', writesAfterEnd],
  ];
  for (const [title, run] of cases) {
    test(`${name}: ${title}`, { timeout: 300_000 }, async () => {
      const { near, far, close } = await makePair();
      try {
        await run(near, far, backlogBytes);
      } finally {
        near.destroy();
        far.destroy();
        await close();
      }
    });
  }
}

/**
 * Handlers that record events and let a test wait for them. Bytes are compared on arrival, because
 * keeping them would cost more than sending them.
 */
class Recorder implements StreamHandlers {
  chunks = 0;
  receivedBytes = 0;
  ends = 0;
  drains = 0;
  closes: (Error | null)[] = [];
  #isAsExpected = true;
  #waiting: { isTrue: () => boolean; resolve: () => void }[] = [];
  readonly #expected: Uint8Array;
  readonly #onChunk: (chunk: Uint8Array) => void;

  constructor(expected: Uint8Array, onChunk: (chunk: Uint8Array) => void) {
    this.#expected = expected;
    this.#onChunk = onChunk;
  }

  onData(chunk: Uint8Array): void {
    this.#assertOpen();
    assert.ok(chunk.length > 0, 'an empty chunk was delivered');
    const start = this.receivedBytes;
    this.chunks += 1;
    this.receivedBytes += chunk.length;
    const expected = this.#expected.subarray(start, this.receivedBytes);
    if (Buffer.compare(chunk, expected) !== 0) this.#isAsExpected = false;
    this.#onChunk(chunk);
    this.#check();
  }

  onEnd(): void {
    this.#assertOpen();
    this.ends += 1;
    this.#check();
  }

  onDrain(): void {
    this.#assertOpen();
    this.drains += 1;
    this.#check();
  }

  onClose(error: Error | null): void {
    this.#assertOpen();
    this.closes.push(error);
    this.#check();
  }

  /** Resolves at the first event that makes `isTrue` hold. */
  until(isTrue: () => boolean): Promise<void> {
    if (isTrue()) return Promise.resolve();
    return new Promise(resolve => void this.#waiting.push({ isTrue, resolve }));
  }

  closed(): Promise<void> {
    return this.until(() => this.closes.length > 0);
  }

  /** All that was expected has come, and nothing else. */
  assertReceived(): void {
    assert.equal(this.receivedBytes, this.#expected.length);
    assert.ok(this.#isAsExpected, 'bytes differ');
  }

  #assertOpen(): void {
    assert.equal(this.closes.length, 0, 'a handler was called after onClose');
  }

  #check(): void {
    const met = this.#waiting.filter(({ isTrue }) => isTrue());
    this.#waiting = this.#waiting.filter(waiting => !met.includes(waiting));
    for (const { resolve } of met) resolve();
  }
}

const nothing = new Uint8Array();

/** @param expected all that is to come, for {@link Recorder.assertReceived} */
function opened(
  stream: ByteStream,
  expected: Uint8Array = nothing,
  onChunk: (chunk: Uint8Array) => void = () => {},
): Recorder {
  const recorder = new Recorder(expected, onChunk);
  stream.open(recorder);
  return recorder;
}

/** Bytes that differ from place to place, so that a lost or doubled piece shows. */
function pattern(length: number, seed: number): Uint8Array {
  return noise.subarray(seed, seed + length);
}

const noise = new Uint8Array(socketBacklogBytes + 1_000);
for (let index = 0, state = 1; index < noise.length; index += 1) {
  state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
  noise[index] = state >>> 24;
}

/** Returns blocks of the given sizes, and their concatenation. */
function blocksOf(sizes: readonly number[]): { blocks: Uint8Array[]; whole: Uint8Array } {
  let end = 0;
  const blocks = sizes.map(size => {
    end += size;
    return noise.subarray(end - size, end);
  });
  return { blocks, whole: noise.subarray(0, end) };
}

async function deliversInOrder(
  near: ByteStream,
  far: ByteStream,
  backlogBytes: number,
): Promise<void> {
  const large = Math.floor(backlogBytes / 3);
  const sizes = [1, 2, 0, 64, 1_000, 65_535, 65_536, 65_537, 3, large, 10];
  const { blocks, whole } = blocksOf(sizes);
  const [atNear, atFar] = [opened(near, whole), opened(far, whole)];
  for (const block of blocks) {
    near.write(block);
    far.write(block);
  }
  await atFar.until(() => atFar.receivedBytes >= whole.length);
  await atNear.until(() => atNear.receivedBytes >= whole.length);
  atFar.assertReceived();
  atNear.assertReceived();
}

async function keepsUntilOpen(near: ByteStream, far: ByteStream): Promise<void> {
  const atNear = opened(near);
  const block = pattern(100, 1);
  near.write(block);
  near.end();
  far.write(block);
  const atFar = opened(far, block);
  await atFar.until(() => atFar.ends > 0);
  atFar.assertReceived();
  assert.throws(() => far.open(atFar), TypeError);
  far.end();
  await atNear.closed();
}

async function callsDoneInOrder(
  near: ByteStream,
  far: ByteStream,
  backlogBytes: number,
): Promise<void> {
  const atNear = opened(near);
  const atFar = opened(far);
  const done: number[] = [];
  let writtenBytes = 0;
  for (let index = 0; index < 200; index += 1) {
    const size = index % 10 === 9 ? Math.floor(backlogBytes / 50) : index;
    writtenBytes += size;
    near.write(pattern(size, index), () => done.push(index));
  }
  assert.ok(near.bufferedBytes > 0);
  await atFar.until(() => atFar.receivedBytes === writtenBytes);
  await atNear.until(() => atNear.drains > 0);
  assert.equal(near.bufferedBytes, 0);
  assert.deepEqual(
    done,
    Array.from({ length: 200 }, (_, index) => index),
  );
}

async function corks(near: ByteStream, far: ByteStream): Promise<void> {
  opened(near);
  const { blocks, whole } = blocksOf([1, 10, 100]);
  const atFar = opened(far, whole, () => {
    if (atFar.receivedBytes === 1) far.write(Uint8Array.of(0));
  });
  const done: number[] = [];
  near.cork();
  near.cork();
  for (const block of blocks) near.write(block, () => done.push(block.length));
  near.uncork();
  assert.equal(near.bufferedBytes, 111);
  assert.deepEqual(done, []);
  near.uncork();
  near.uncork();
  await atFar.until(() => atFar.receivedBytes === 111);
  atFar.assertReceived();
  near.end();
  await atFar.until(() => atFar.ends === 1);
  assert.deepEqual(done, [1, 10, 100]);
}

async function pauses(near: ByteStream, far: ByteStream, backlogBytes: number): Promise<void> {
  const atNear = opened(near);
  let afterPause = 0;
  let paused = false;
  const block = pattern(backlogBytes, 7);
  const atFar = opened(far, block, () => {
    if (paused) afterPause += 1;
    else far.pause();
    paused = true;
  });
  let done = 0;
  // Windows takes one write of any size while its buffer has room, so another must follow.
  for (const part of [block.subarray(0, 100), block.subarray(100, -100), block.subarray(-100)]) {
    near.write(part, () => {
      done += 1;
    });
  }
  await atFar.until(() => paused);
  // A round trip the other way: had reading gone on, more would have come meanwhile.
  far.write(Uint8Array.of(1));
  await atNear.until(() => atNear.receivedBytes === 1);
  assert.equal(afterPause, 0);
  assert.equal(atNear.drains, 0);
  assert.ok(near.bufferedBytes > 0, 'the writer does not see that the reader has paused');
  far.resume();
  await atFar.until(() => atFar.receivedBytes === backlogBytes);
  await atNear.until(() => atNear.drains > 0 && done === 3);
  assert.equal(near.bufferedBytes, 0);
  atFar.assertReceived();
}

async function triesWrites(near: ByteStream, far: ByteStream, backlogBytes: number): Promise<void> {
  opened(near);
  const block = pattern(backlogBytes, 5);
  const atFar = opened(far, block);
  for (let at = 0; at < block.length; at += 100_000) {
    const part = block.subarray(at, at + 100_000);
    const taken = near.tryWrite?.(part.subarray(0, 10), part.subarray(10)) ?? 0;
    if (taken < part.length) near.write(part.subarray(taken));
  }
  await atFar.until(() => atFar.receivedBytes >= backlogBytes);
  atFar.assertReceived();
}

async function endFlushes(near: ByteStream, far: ByteStream, backlogBytes: number): Promise<void> {
  const atNear = opened(near);
  const block = pattern(Math.floor(backlogBytes / 3), 3);
  const atFar = opened(far, block);
  let done = 0;
  near.write(block, () => {
    done += 1;
  });
  near.end();
  near.end();
  await atFar.until(() => atFar.ends === 1);
  atFar.assertReceived();
  far.end();
  await atNear.closed();
  await atFar.closed();
  assert.equal(done, 1);
  assert.deepEqual([atNear.closes, atFar.closes], [[null], [null]]);
  assert.equal(atNear.ends, 0, 'onEnd after end()');
  assert.equal(atFar.ends, 1);
}

async function endAloneFlushes(
  near: ByteStream,
  far: ByteStream,
  backlogBytes: number,
): Promise<void> {
  const atNear = opened(near);
  const block = pattern(Math.floor(backlogBytes / 3), 4);
  const atFar = opened(far, block);
  near.write(block);
  near.end(true);
  await atFar.until(() => atFar.ends === 1);
  atFar.assertReceived();
  far.end();
  await atNear.closed();
  await atFar.closed();
  assert.deepEqual([atNear.closes, atFar.closes], [[null], [null]]);
}

async function endDropsInput(
  near: ByteStream,
  far: ByteStream,
  backlogBytes: number,
): Promise<void> {
  const atNear = opened(near);
  const atFar = opened(far);
  near.end();
  await atFar.until(() => atFar.ends === 1);
  let done = 0;
  far.write(pattern(backlogBytes, 1), () => {
    done += 1;
  });
  far.end();
  await atNear.closed();
  await atFar.closed();
  assert.equal(done, 1);
  assert.deepEqual([atNear.closes, atFar.closes], [[null], [null]]);
  assert.equal(atNear.receivedBytes, 0);
}

async function endWhilePaused(
  near: ByteStream,
  far: ByteStream,
  backlogBytes: number,
): Promise<void> {
  const atNear = opened(near);
  const atFar = opened(far);
  near.pause();
  far.write(pattern(backlogBytes, 1));
  near.end();
  near.pause();
  await atFar.until(() => atFar.ends === 1);
  far.end();
  await atNear.closed();
  await atFar.closed();
  assert.deepEqual([atNear.closes, atFar.closes], [[null], [null]]);
}

async function destroys(near: ByteStream, far: ByteStream, backlogBytes: number): Promise<void> {
  const atNear = opened(near);
  opened(far);
  far.pause();
  const { remoteAddress, remotePort } = near;
  const done: number[] = [];
  for (let index = 0; index < 4; index += 1) {
    near.write(pattern(backlogBytes / 4, index), () => done.push(index));
  }
  assert.ok(near.bufferedBytes > 0);
  near.destroy();
  near.destroy();
  near.resume();
  await atNear.closed();
  assert.deepEqual(done, [0, 1, 2, 3]);
  assert.deepEqual(atNear.closes, [null]);
  assert.deepEqual([atNear.receivedBytes, atNear.ends, atNear.drains], [0, 0, 0]);
  assert.deepEqual([near.remoteAddress, near.remotePort], [remoteAddress, remotePort]);
}

async function destroysInHandler(near: ByteStream, far: ByteStream): Promise<void> {
  opened(near);
  const atFar = opened(far, nothing, () => far.destroy());
  near.write(pattern(1_000_000, 1));
  near.write(pattern(1_000_000, 2));
  await atFar.closed();
  assert.equal(atFar.chunks, 1);
  assert.deepEqual(atFar.closes, [null]);
}

async function destroyReachesPeer(near: ByteStream, far: ByteStream): Promise<void> {
  opened(near);
  const atFar = opened(far);
  near.destroy();
  await atFar.until(() => atFar.ends + atFar.closes.length > 0);
  far.end();
  await atFar.closed();
  assert.equal(atFar.closes.length, 1);
}

async function writesAfterEnd(near: ByteStream, far: ByteStream): Promise<void> {
  const atNear = opened(near);
  const atFar = opened(far);
  let done = 0;
  const count = (): void => {
    done += 1;
  };
  near.end();
  near.write(pattern(10, 1), count);
  assert.equal(done, 1);
  await atFar.until(() => atFar.ends === 1);
  far.destroy();
  far.write(pattern(10, 1), count);
  assert.equal(done, 2);
  await atNear.closed();
  near.write(pattern(10, 1), count);
  near.cork();
  near.uncork();
  near.pause();
  near.end();
  near.destroy();
  assert.equal(done, 3);
  assert.equal(atFar.receivedBytes, 0);
}
