/**
 * The part of a connection that splits incoming bytes into packets and passes them to the handlers.
 * It pauses for pending hooks, rate limits, the disk, and other clients' turns. Like `SendingSide`,
 * it is a base class of `Connection`.
 *
 *     idle ⇄ reading ⇄ held, by a promise (`#hold`) or a timer (`#pauseUntil`)
 *
 * - An idle connection has no unread bytes, and has given its reader back to the pool.
 * - Packets are handled in order. Only acknowledgements pass a packet that waits for room (`Lookahead`),
 *   and only a buffered DISCONNECT is handled once the connection is closing.
 * - A held connection has detached its unread bytes, because the transport reuses its buffer.
 * - The memory budget counts the bytes that have arrived, never a size that a packet announces.
 *
 * See docs/internals/hot-path.md and docs/adr/0003-synchronous-hot-path.md.
 */

import { type FrameReader, PacketType, ProtocolError, ReasonCode } from '@godwit/protocol';
import type { Timer } from '@godwit/runtime';
import type { ByteStream } from '@godwit/transport';
import { connectionBytes, packetCopies, smallBytes } from '../load/memory-budget.ts';
import type { Limits } from '../settings/limits.ts';
import type { Tenant } from '../tenants/tenant.ts';
import type { ConnectionContext } from './connection-context.ts';
import type { ConnectionEvents } from './connection-events.ts';
import type { DiskBacklog } from './disk-backlog.ts';
import { InboundRate } from './inbound-rate.ts';
import { Lookahead, lookaheadBytesMax } from './lookahead.ts';
import { type OpenRequest, OpenRequests } from './open-requests.ts';
import { announcedBytes, oversizedPublish, type SkippedPublish } from './packet-start.ts';
import { Phase } from './phase.ts';
import { skipToDisconnect } from './raw-packets.ts';
import { giveReader, takeReader } from './reader-pool.ts';
import { SendingSide } from './sending-side.ts';

/** The end of a turn is checked at every 64th packet, and at every packet that is not a PUBLISH. */
const turnCheckMask = 63;

/** The pause after each read from a publisher while the broker is overloaded. */
const overloadPauseMs = 100;

/** Estimated memory of a login that waits for its turn, apart from its connection and packets. */
const loginBytes = 8000;

export abstract class ReadingSide extends SendingSide {
  /** The largest packet that the client may send, in bytes. */
  packetBytesMax: number;
  /** Null if no rate limit is set. */
  rate: InboundRate | null;
  payloadBytesMax: number;
  /** The current PUBLISH, if its payload is discarded for its size; otherwise null. */
  skipped: SkippedPublish | null;
  /** PUBLISH packets from the client, including refused ones. */
  messagesIn: number;
  bytesIn: number;
  /** Null until an acknowledgement first waits for the disk. */
  diskBacklog: DiskBacklog | null;
  /** Null unless a SUBACK or UNSUBACK waits for the disk or for other homes. */
  openRequests: OpenRequests | null;
  protected readonly stream: ByteStream;
  /** Borrowed from the pool while there are unread bytes; otherwise null. */
  #reader: FrameReader | null;
  #held: boolean;
  /** Bytes of an unfinished packet that the memory budget counts. */
  #unfinishedBytes: number;
  /** Null unless a packet has to wait for room. */
  #lookahead: Lookahead | null;
  /** The number of open requests whose answers need the client's acknowledgements. */
  #ackWaits: number;
  /** Resumes reading after a pause for unsent answers. */
  #onDrained: (() => void) | null;
  /** The timer of a pause for a rate limit, overload or other clients' turns. */
  #pause: Timer | null;
  protected abstract readonly handlers: ConnectionEvents<this>;

  constructor(context: ConnectionContext, stream: ByteStream) {
    super(context, stream);
    const { limits } = context;
    this.packetBytesMax = limits.connectBytesMax;
    this.rate = InboundRate.of(limits, context.publishRatePolicy, context.clock);
    this.payloadBytesMax = limits.payloadBytesMax;
    this.skipped = null;
    this.messagesIn = 0;
    this.bytesIn = 0;
    this.diskBacklog = null;
    this.openRequests = null;
    this.stream = stream;
    this.#reader = null;
    this.#held = false;
    this.#unfinishedBytes = 0;
    this.#lookahead = null;
    this.#ackWaits = 0;
    this.#onDrained = null;
    this.#pause = null;
  }

  /** Ends the connection because a packet was invalid or its handler failed. */
  protected abstract fail(error: unknown): void;
  /** Ends the connection if its first bytes are those of another protocol than MQTT. */
  protected abstract refuseOtherProtocol(first: Uint8Array): void;
  abstract onViolation(message: string, isTooLarge: boolean): void;
  abstract explainEnd(cause: 'busy', detail: string): void;
  abstract terminate(): void;
  abstract disconnect(reasonCode: number): void;

  /** The largest packet that the limits and the memory budget allow after CONNACK. */
  get openPacketBytesMax(): number {
    return Math.min(this.context.limits.packetBytesMax, this.context.memory.packetBytesMax);
  }

  /** Estimated memory of the connection without its packets. */
  get idleBytes(): number {
    return connectionBytes(this.stream.kind);
  }

  /** Whether reading pauses now, because the client or its tenant has exceeded a rate. */
  get isThrottled(): boolean {
    return this.#pause !== null && this.rate?.isOver === true;
  }

  /** The bytes from the client, without those that wait in the reader for the end of a pause. */
  get handledBytes(): number {
    return this.bytesIn - (this.#reader?.rest.length ?? 0);
  }

  /** The reader, positioned at the current packet. Valid only while a packet is being handled. */
  get reader(): FrameReader {
    return this.#reader!;
  }

  onData(chunk: Uint8Array): void {
    this.context.metrics.bytesReceived += chunk.length;
    if (this.bytesIn === 0) this.refuseOtherProtocol(chunk);
    this.bytesIn += chunk.length;
    this.context.memory.received(chunk.length);
    this.context.turns.begin(this, chunk.length);
    if (this.phase >= Phase.closing) return;
    this.#markAlive();
    if (this.skipped?.missingBytes) this.#skipPayload(this.skipped, chunk);
    else this.#take(chunk);
  }

  /** Discards a chunk up to the end of the payload. The handlers then get the packet without it. */
  #skipPayload(skipped: SkippedPublish, chunk: Uint8Array): void {
    const count = Math.min(skipped.missingBytes, chunk.length);
    skipped.missingBytes -= count;
    if (skipped.missingBytes === 0)
      this.#take(Buffer.concat([skipped.packet, chunk.subarray(count)]));
  }

  #take(chunk: Uint8Array): void {
    this.#reader ??= this.#newReader();
    if (this.#lookahead?.isNew === false) this.#scanAhead(this.#lookahead, chunk);
    this.#reader.push(chunk);
    if (this.#held) {
      this.#reader.detach();
      if (this.phase === Phase.connecting) this.#holdEarlyPackets();
      if (this.#lookahead !== null && this.#reader.rest.length > lookaheadBytesMax)
        this.stream.pause();
    } else this.#readPackets();
  }

  /** Stops reading behind a CONNECT, unless its login has waited beyond the connect timeout. */
  #holdEarlyPackets(): void {
    this.stream.pause();
    if (!this.isLoginWaiting) return;
    if (this.dueTick === 0) this.watchForEnd();
    this.countWaitingLogin();
  }

  /** Reads on behind a waiting login, because only that shows whether its client has given up. */
  protected watchForEnd(): void {
    if (this.reader.rest.length <= lookaheadBytesMax) this.stream.resume();
  }

  protected get isLoginWaiting(): boolean {
    return this.phase === Phase.connecting && this.context.waitingLogins.has(this);
  }

  /** Counts the connection and its input among the logins that wait for their turn. */
  countWaitingLogin(): void {
    this.context.waitingLogins.hold(this, loginBytes + packetCopies * this.bytesIn);
  }

  onPart(bytes: number): void {
    if (this.phase === Phase.open) this.#countUnfinished(bytes + (this.#reader?.carriedBytes ?? 0));
    this.#markAlive();
    if (this.phase === Phase.connecting && this.#held && bytes > 0) this.stream.pause();
    // Other limits apply once the CONNECT is complete.
    if (this.phase !== Phase.connecting || this.#held) return;
    const { unfinished, metrics } = this.context;
    const size = bytes + (this.#reader?.carriedBytes ?? 0);
    // Allow twice the limit: packets may follow the CONNECT, and fragments have overhead.
    if (size <= 2 * this.packetBytesMax) unfinished.hold(this, size);
    else {
      metrics.connectsCut += 1;
      this.onViolation(`more than ${2 * this.packetBytesMax} bytes before CONNACK`, true);
      this.terminate();
    }
  }

  /** Handles later acknowledgements while the current packet waits for room that they may free. */
  lookAhead(): void {
    if (this.#lookahead !== null) return;
    this.#lookahead = new Lookahead(this.reader);
    // Reading has already stopped if the packet first waited for something else, such as a hook.
    if (this.#held) queueMicrotask(() => this.#readAhead());
  }

  /** Lets acknowledgements pass any waiting packet until `work` ends, because `work` needs them to end. */
  async lookAheadDuring(work: Promise<void>): Promise<void> {
    this.#ackWaits += 1;
    if (this.#held && this.phase === Phase.open) this.lookAhead();
    await work.finally(() => (this.#ackWaits -= 1));
  }

  /**
   * Keeps a request open until it is answered, and lets the connection read on meanwhile.
   * @param answering sends the answer, but not before the earlier open requests are answered
   */
  keepOpen(request: OpenRequest, answering: Promise<void>): void {
    this.openRequests ??= new OpenRequests();
    const open = this.openRequests;
    const earlier = open.answered;
    const end = (): void => {
      if (open.answered === answered) this.openRequests = null;
    };
    const answered = answering.then(end, async error => {
      await earlier;
      this.fail(error);
      end();
    });
    open.add(request, answered);
  }

  onOutboxDrained(): void {
    this.#onDrained?.();
    this.#onDrained = null;
  }

  /** Changes the limits on rates and payloads. Unchanged rates keep their state. */
  protected limitInput(limits: Limits, tenant: Tenant | undefined): void {
    const { rate, context } = this;
    this.payloadBytesMax = limits.payloadBytesMax;
    if (rate?.enforces(limits, tenant)) return;
    this.rate = InboundRate.of(limits, context.publishRatePolicy, context.clock, tenant);
    if (rate?.isOver && this.#pause !== null) {
      // The debt under the old rate no longer counts.
      this.#pause.cancel();
      this.#pauseFor(0);
    }
  }

  /** Stops reading for good. The phase must already be `closing`. */
  protected endReading(): void {
    this.#pause?.cancel();
    this.context.unfinished.release(this);
    this.context.waitingLogins.release(this);
    this.#countUnfinished(0);
    if (this.#held) this.#handleBufferedDisconnect();
  }

  /** Restarts the keep alive if the client is silent only because the broker is not reading. */
  protected excuseSilence(): void {
    if (!this.#held || this.#onDrained !== null) return;
    if (this.#lookahead === null || this.#pause !== null) this.#markAlive();
  }

  /** Any byte counts as a sign of life, but none extends the time allowed for CONNECT. */
  #markAlive(): void {
    if (this.phase === Phase.open) this.lastSeenTick = this.context.wheel.awakeTick;
  }

  /** Handles a buffered DISCONNECT, although the packets before it are dropped. [MQTT-3.14.4-3] */
  #handleBufferedDisconnect(): void {
    try {
      if (!skipToDisconnect(this.reader)) return;
      this.tap?.received(this.reader);
      void this.handlers.onPacket(this);
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
    }
  }

  /** Counts the bytes that have arrived, so a client cannot reserve memory by announcing a size. */
  #countUnfinished(bytes: number): void {
    const growth = (bytes - this.#unfinishedBytes) * packetCopies;
    if (growth === 0) return;
    const { memory } = this.context;
    if (growth > 0 && !memory.admits('incoming', growth, bytes <= smallBytes)) {
      this.disconnect(ReasonCode.quotaExceeded);
      return;
    }
    memory.incoming += growth;
    this.#unfinishedBytes = bytes;
  }

  /** Refuses an unfinished packet from its header, if it exceeds the client's limit or cannot fit. */
  #judgeUnfinished({ carried }: FrameReader): void {
    const size = announcedBytes(carried);
    if (size <= smallBytes || !Number.isFinite(size)) return;
    // A trace shows the packet as it was sent.
    if (this.tap === null)
      this.skipped = oversizedPublish(carried, this.isMqtt5, this.payloadBytesMax);
    if (this.skipped !== null) {
      this.#reader = null;
      this.#countUnfinished(this.skipped.packet.length);
    } else if (size <= this.payloadBytesMax) {
      const growth = (size - carried.length) * packetCopies;
      if (!this.context.memory.admits('incoming', growth, false))
        this.disconnect(ReasonCode.quotaExceeded);
    }
  }

  #newReader(): FrameReader {
    const isOpen = this.phase === Phase.open;
    const otherBytesMax = isOpen ? this.context.limits.subscribeBytesMax : this.packetBytesMax;
    return takeReader(this.version, this.packetBytesMax, otherBytesMax);
  }

  #readPackets(): void {
    const { reader, tap } = this;
    let { rate } = this;
    const handlers = this.handlers;
    const { metrics, memory, turns, unfinished } = this.context;
    const debtMs = rate === null ? 0 : rate.fill();
    if (debtMs > 0) {
      this.#pauseFor(debtMs);
      return;
    }
    let packets = 0;
    let publishes = 0;
    let waitMs = 0;
    const unwrittenBytes = memory.unwritten.bytes;
    // A packet that becomes complete now must not stand in the way of its own message.
    const countedBytes = this.#unfinishedBytes * packetCopies;
    memory.incoming -= countedBytes;
    try {
      while (this.phase < Phase.closing) {
        if (this.openRequests?.holdsUpNext(reader)) {
          this.#hold(this.openRequests.answered);
          break;
        }
        if (!reader.next()) break;
        packets += 1;
        if (tap !== null) tap.received(reader);
        const isPublish = reader.header >> 4 === PacketType.publish && this.phase === Phase.open;
        const pending = isPublish ? this.#handlePublish(rate) : this.#handleOther();
        this.skipped = null;
        if (isPublish) publishes += 1;
        else rate = this.rate;
        if (pending !== undefined) {
          this.#hold(pending);
          break;
        }
        if (this.diskBacklog?.isOverLimit) {
          metrics.publishersPaused += 1;
          this.#hold(this.diskBacklog.room());
          break;
        }
        if (rate?.isOver) {
          waitMs = rate.fill();
          if (waitMs > 0) break;
        }
        if ((!isPublish || turns.isEnded || (packets & turnCheckMask) === 0) && turns.isOver) break;
      }
    } catch (error) {
      // Nothing may follow our DISCONNECT, so flush the pending run first.
      handlers.onChunkEnd(this);
      if (this.openRequests === null) this.fail(error);
      else this.#hold(Promise.reject(error));
    }
    handlers.onChunkEnd(this);
    memory.incoming += countedBytes;
    if (packets > 0) {
      metrics.packetsReceived += packets;
      this.messagesIn += publishes;
      if (unfinished.size > 0) unfinished.release(this);
    } else if (this.phase === Phase.connecting) unfinished.hold(this, reader.carriedBytes);
    // A packet that waits for a hook or for room still has its memory.
    if (this.phase === Phase.open && !this.#held) this.#countUnfinished(reader.carriedBytes);
    if (this.phase >= Phase.closing) reader.detach();
    else if (!this.#held)
      this.#pauseIfDue(waitMs, publishes > 0, memory.unwritten.bytes > unwrittenBytes);
  }

  /**
   * Decides after a run of packets whether to read on.
   * @param waitMs the pause that a rate limit demands
   * @param hasStored the packets have added to the messages that wait for the disk
   */
  #pauseIfDue(waitMs: number, hasPublished: boolean, hasStored: boolean): void {
    const { metrics, load, turns, memory } = this.context;
    const { reader } = this;
    if (waitMs > 0) {
      metrics.publishersPaused += 1;
      metrics.publishersPausedRate += 1;
      if (this.rate?.waitsForTenant) metrics.publishersPausedTenant += 1;
      this.#pauseFor(waitMs);
    } else if (hasPublished && hasStored && memory.unwritten.isDiskBehind) {
      metrics.publishersPaused += 1;
      this.#hold(memory.unwritten.room());
    } else if (this.outbox.isOverrun) this.#hold(this.#drained());
    else if (turns.isOver) this.#pauseUntil(go => turns.wait(go));
    else if (hasPublished && load.isOverloaded) this.#pauseFor(overloadPauseMs);
    else {
      this.#lookahead = null;
      if (reader.isEmpty) {
        giveReader(reader);
        this.#reader = null;
      } else if (this.phase === Phase.open) this.#judgeUnfinished(reader);
    }
  }

  #handlePublish(rate: InboundRate | null): void | Promise<void> {
    if (rate === null) return this.handlers.onPublish(this);
    const { start, end } = this.reader;
    if (rate.takePublish(end - start + (this.skipped?.payloadBytes ?? 0)))
      return this.handlers.onPublish(this);
    this.handlers.onPublishRefused(this);
    return undefined;
  }

  #handleOther(): void | Promise<void> {
    if (this.#lookahead?.skips(this.reader.header)) return undefined;
    return this.handlers.onPacket(this);
  }

  #scanAhead(ahead: Lookahead, chunk: Uint8Array): void {
    const own = this.#reader;
    this.#reader = ahead.reader;
    ahead.scan(chunk, () => {
      if (this.phase === Phase.open) void this.handlers.onPacket(this);
    });
    this.#reader = own;
  }

  /** Pauses reading for `delayMs`. */
  #pauseFor(delayMs: number): void {
    this.#pauseUntil(go => this.context.clock.after(delayMs, go));
  }

  /** Pauses reading until the timer that `begin` starts calls `go`. */
  #pauseUntil(begin: (go: () => void) => Timer): void {
    this.#stop();
    this.#pause = begin(() => {
      this.#pause = null;
      this.context.turns.begin(this, 0);
      this.#release();
    });
  }

  /** Resolves when the outbox has drained to half its budget. */
  #drained(): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#onDrained = resolve;
    return promise;
  }

  /** Pauses reading until `pending` settles. */
  #hold(pending: Promise<void>): void {
    if (this.#ackWaits > 0) this.lookAhead();
    // Read on behind a lone CONNECT, to notice a client that gives up while it is checked.
    this.#stop(this.phase === Phase.connecting && this.reader.rest.length === 0);
    this.#readAhead();
    pending.then(
      () => this.#release(),
      async error => {
        // The requests before the fault get their answers.
        if (this.openRequests !== null) await this.openRequests.answered;
        // Ignore all packets after a fault, even a DISCONNECT.
        this.#held = false;
        this.fail(error);
        this.#release();
      },
    );
  }

  #readAhead(): void {
    if (this.#lookahead === null || !this.#held) return;
    const { carried, rest } = this.reader;
    if (this.#lookahead.isNew)
      this.#scanAhead(this.#lookahead, carried.length > 0 ? Buffer.concat([carried, rest]) : rest);
    if (this.phase === Phase.open && rest.length <= lookaheadBytesMax) this.stream.resume();
  }

  /** Stops handling packets. With `readsOn`, the stream is not paused. */
  #stop(readsOn = false): void {
    this.#held = true;
    this.reader.detach();
    if (readsOn) this.stream.resume();
    else this.stream.pause();
  }

  #release(): void {
    this.#held = false;
    if (this.phase >= Phase.closing) return;
    this.#markAlive();
    this.stream.resume();
    this.#readPackets();
  }
}
