/**
 * The life of one socket: bytes to packets, phase, keep-alive, and the one place where a broken
 * protocol is caught. What a packet means is for the handlers it is given.
 */
import {
  type AcknowledgementPacket,
  type ConnackPacket,
  type DisconnectPacket,
  encodePacket,
  type FrameReader,
  type InboundAliases,
  keepAliveGraceTicks,
  type OutboundAliases,
  type Packet,
  PacketType,
  ProtocolError,
  type ProtocolVersion,
  ReasonCode,
} from '@godwit/protocol';
import type { Timer } from '@godwit/runtime';
import type { ByteStream, StreamHandlers } from '@godwit/transport';
import type { Ticket } from '../admission/entrance.ts';
import type { Context } from '../context.ts';
import type {
  AccessHooks,
  ClientInfo,
  ConnectRefusal,
  Explanation,
  Refusal,
} from '../hooks/hooks.ts';
import { Outbox, type OutboxOwner } from '../output/outbox.ts';
import type { Route } from '../routing/route.ts';
import type { Session } from '../session/session.ts';
import type { AckLevel } from '../settings/ack-level.ts';
import { tickMs } from '../time/timer-wheel.ts';
import type { ConnectionTap } from '../trace/connection-tap.ts';
import { Ahead, aheadBytesMax } from './ahead.ts';
import type { Authentication } from './authentication.ts';
import type { ConnectionEvents } from './connection-events.ts';
import type { DiskBacklog } from './disk-backlog.ts';
import { InboundRate } from './inbound-rate.ts';
import { giveReader, takeReader } from './lent-readers.ts';
import { PermissionEnd } from './permission-end.ts';
import { appendAcknowledgement, protocolLevel, skipToDisconnect } from './raw-packets.ts';
import { SilenceDeadline } from './silence-deadline.ts';
import { SlowClient } from './slow-client.ts';

/** Packets between two looks at whether a client has had its turn, less one; others are looked at each. */
const lookMask = 63;
/** Between two reads of a publisher while the broker is overloaded. */
const overloadPauseMs = 100;
/** Silence after which TCP probes a client that has no MQTT keep alive. */
const probeAfterSeconds = 300;

/** Before CONNACK, after it, after we decided to close, and after the stream is gone. */
export const Phase = { connecting: 0, open: 1, closing: 2, closed: 3 } as const;
export type Phase = (typeof Phase)[keyof typeof Phase];

/** Bytes of a packet for a client that has set no bound. */
export const anySize = 0x7fffffff;

export type ConnectionHandlers = ConnectionEvents<Connection>;

export class Connection extends SilenceDeadline implements StreamHandlers, OutboxOwner {
  readonly context: Context;
  readonly outbox: Outbox;
  phase: Phase;
  version: ProtocolVersion;
  /** Largest packet that the client may send, and that it takes, in bytes. */
  packetBytesMax: number;
  peerPacketBytesMax: number;
  session: Session | null;
  /** Route of the last PUBLISH: publishers repeat topics. */
  route: Route | null;
  /** Route that the client was last allowed to publish to, with this first byte but for DUP. */
  allowedRoute: Route | null;
  allowedHeader: number;
  /** Topics by the aliases that the client set; null until the first. */
  aliases: InboundAliases<Route> | null;
  /** Topic aliases that we set; null when the client takes none. */
  outboundAliases: OutboundAliases<string> | null;
  readonly ticket: Ticket;
  /** Null where nothing bounds what a client sends in a time. */
  readonly rate: InboundRate | null;
  /** The client wants Reason Strings and User Properties. [MQTT-3.1.2-29] */
  wantsProblemInformation: boolean;
  /** Null when CONNECT has no Authentication Method. */
  authentication: Authentication | null;
  client: ClientInfo;
  /** Monotonic time at which it was accepted, in whole milliseconds. */
  readonly acceptedMs: number;
  /** The client is another broker's bridge that speaks 3.1 or 3.1.1. */
  isBridge: boolean;
  /** Null until an acknowledgement first waits for the disk. */
  diskBacklog: DiskBacklog | null;
  /** Reason in the DISCONNECT that was sent or received. */
  reasonCode: number;
  /** The client sent DISCONNECT. */
  closedByClient: boolean;
  /** Sees all packets; null unless somebody reads along. */
  tap: ConnectionTap | null;
  /** Null while the client may stay as long as it likes. */
  #permissionEnd: PermissionEnd | null;
  readonly #stream: ByteStream;
  readonly #handlers: ConnectionHandlers;
  /** Null while nothing is to be read: what comes then needs no memory of what came before. */
  #reader: FrameReader | null;
  #held: boolean;
  /** Null unless a packet has to wait for room. */
  #ahead: Ahead | null;
  /** Ends the hold of a client that did not take our answers. */
  #onDrained: (() => void) | null;
  /** Runs while the client is read no further because of what it sent. */
  #pause: Timer | null;
  /** Null until the client was slow for the first time. */
  #slow: SlowClient | null;

  constructor(context: Context, stream: ByteStream, handlers: ConnectionHandlers, ticket: Ticket) {
    super();
    const { limits } = context;
    this.context = context;
    this.outbox = new Outbox(context, stream, this);
    this.phase = Phase.connecting;
    this.version = 4;
    this.packetBytesMax = limits.connectBytesMax;
    this.peerPacketBytesMax = anySize;
    this.session = null;
    this.route = null;
    this.allowedRoute = null;
    this.allowedHeader = 0;
    this.aliases = null;
    this.outboundAliases = null;
    this.ticket = ticket;
    this.rate = InboundRate.of(limits, context.publishRatePolicy, context.clock);
    this.wantsProblemInformation = true;
    this.authentication = null;
    this.client = {
      clientId: '',
      username: undefined,
      protocolVersion: 4,
      remoteAddress: stream.remoteAddress,
      remotePort: stream.remotePort,
      peerCertificate: stream.peerCertificate,
      ...(stream.claimedAddress !== undefined && { claimedAddress: stream.claimedAddress }),
    };
    this.acceptedMs = Math.floor(context.clock.monotonicMs());
    this.isBridge = false;
    this.diskBacklog = null;
    this.reasonCode = ReasonCode.unspecifiedError;
    this.closedByClient = false;
    this.tap = null;
    this.#permissionEnd = null;
    this.#stream = stream;
    this.#handlers = handlers;
    this.#reader = null;
    this.#held = false;
    this.#ahead = null;
    this.#onDrained = null;
    this.#pause = null;
    this.#slow = null;
  }

  /** Who decides what the client may do. */
  get access(): AccessHooks {
    return this.ticket.entrance.access;
  }

  /** What our acknowledgements promise, unless there is a rule for the topic. */
  get ackLevel(): AckLevel {
    return this.ticket.entrance.ack;
  }

  get readsToEnd(): boolean {
    return true;
  }

  /** Version 5.0: packets have properties. */
  get withProperties(): boolean {
    return this.version === 5;
  }

  /** Stands on the packet that is being handled; there is none at other times. */
  get reader(): FrameReader {
    return this.#reader!;
  }

  /** Begins to read. The stream may turn out to be gone already: then `onClosed` comes at once. */
  start(): void {
    this.allowSilenceMs(this.context.wheel, this.context.limits.connectTimeoutMs);
    this.#stream.open(this);
  }

  onData(chunk: Uint8Array): void {
    this.context.metrics.bytesReceived += chunk.length;
    this.context.turns.begin(this, chunk.length);
    if (this.phase >= Phase.closing) return;
    this.#markAlive();
    this.#reader ??= this.#newReader();
    if (this.#ahead?.isNew === false) this.#hear(this.#ahead, chunk);
    this.#reader.push(chunk);
    if (this.#held) {
      this.#reader.detach();
      if (this.phase === Phase.connecting) this.#stream.pause();
      if (this.#ahead !== null && this.#reader.rest.length > aheadBytesMax) this.#stream.pause();
    } else this.#readPackets();
  }

  onPart(bytes: number): void {
    this.#markAlive();
    if (this.phase === Phase.connecting && this.#held && bytes > 0) this.#stream.pause();
    // Its CONNECT is here, or it is in: what follows has other bounds.
    if (this.phase !== Phase.connecting || this.#held) return;
    const { unfinished, metrics } = this.context;
    const size = bytes + (this.#reader?.carriedBytes ?? 0);
    // Other packets may stand behind CONNECT, and what is kept in pieces takes more.
    if (size <= 2 * this.packetBytesMax) unfinished.hold(this, size);
    else {
      metrics.connectsCut += 1;
      this.onViolation(`more than ${2 * this.packetBytesMax} bytes before CONNACK`, true);
      this.terminate();
    }
  }

  onViolation(message: string, isTooLarge: boolean): void {
    this.reasonCode = isTooLarge ? ReasonCode.packetTooLarge : ReasonCode.protocolError;
    this.#report(this.reasonCode, message);
  }

  onEnd(): void {
    if (this.phase < Phase.closing) this.#handlers.onLeft(this);
  }

  onDrain(): void {}

  onClose(): void {
    if (this.phase === Phase.closed) return;
    this.#leave();
    this.phase = Phase.closed;
    this.context.wheel.clear(this);
    this.outbox.close();
    this.#handlers.onClosed(this);
  }

  onOutboxFull(): void {
    if (this.context.limits.slowClientTimeoutMs === 0) return;
    this.#slow ??= new SlowClient(this);
    this.#slow.begin();
  }

  onOutboxDrained(): void {
    this.#slow?.end();
    this.session?.pump();
    this.#onDrained?.();
    this.#onDrained = null;
  }

  /** CONNECT timeout, keep-alive, or the end of the grace for closing, by phase. */
  onDeadline(): void {
    const { wheel, metrics } = this.context;
    if (this.#isPausedByBroker()) this.#markAlive();
    if (this.phase === Phase.closing) this.#stream.destroy();
    else if (!this.extendDeadline(wheel)) {
      if (this.phase === Phase.connecting) metrics.connectTimeouts += 1;
      else metrics.keepAliveTimeouts += 1;
      this.disconnect(ReasonCode.keepAliveTimeout);
    }
  }

  /** Any byte counts as a sign of life, but none extends the time allowed for CONNECT. */
  #markAlive(): void {
    if (this.phase === Phase.open) this.lastSeenTick = this.context.wheel.awakeTick;
  }

  /** Whether the broker has stopped reading for its own reasons, so that silence means nothing. */
  #isPausedByBroker(): boolean {
    if (!this.#held || this.#onDrained !== null) return false;
    return this.#ahead === null || this.#pause !== null;
  }

  /** Tells the transport the broker's packet limit. @returns the limit to announce, in bytes */
  negotiatePacketLimit(): number {
    const { packetBytesMax } = this.context.limits;
    return this.#stream.allowMessageBytes?.(packetBytesMax) ?? packetBytesMax;
  }

  /** Starts counting silence; 0 seconds: any length of it is fine. [MQTT-3.1.2-22] */
  startKeepAlive(seconds: number): void {
    if (seconds === 0) this.#stream.probeWhenIdle?.(probeAfterSeconds);
    const ticks = seconds === 0 ? 0 : keepAliveGraceTicks(seconds, tickMs);
    this.allowSilenceTicks(this.context.wheel, ticks);
  }

  /** The packet waits for room in the log: what is acknowledged behind it may make some. */
  hearAhead(): void {
    this.#ahead ??= new Ahead(this.reader);
  }

  /** Until when the client may stay, in wall time; undefined: for ever. Replaces what was set. */
  permitUntil(expiresAtMs: number | undefined): void {
    if (expiresAtMs === undefined) {
      if (this.#permissionEnd !== null) this.context.wheel.clear(this.#permissionEnd);
      return;
    }
    this.#permissionEnd ??= new PermissionEnd(this);
    this.#permissionEnd.set(expiresAtMs);
  }

  /**
   * Whether `packet` is within the client's Maximum Packet Size.
   * @throws RangeError when it cannot be sent to anyone
   */
  takes(packet: Packet): boolean {
    return this.#encode(packet) !== null;
  }

  /** What the client may be told in a packet of its own; it may have asked to be spared. */
  explanation({ reasonString, userProperties }: Explanation): Explanation | undefined {
    // [MQTT-3.1.2-29]
    return this.wantsProblemInformation ? { reasonString, userProperties } : undefined;
  }

  /**
   * Sends a packet that is not a PUBLISH; nothing once the connection is on its way out.
   * @returns false when it is larger than the client takes and was not sent
   */
  send(packet: Packet): boolean {
    // [MQTT-3.14.4-1]
    if (this.phase >= Phase.closing) return true;
    const bytes = this.#encode(packet);
    if (bytes === null) return false;
    this.context.metrics.controlPacketsSent += 1;
    this.outbox.append(bytes, 0, bytes.length);
    return true;
  }

  /** Sends PUBACK, PUBREC, PUBREL or PUBCOMP; the reason is left out where there is none. */
  acknowledge(type: AcknowledgementPacket['type'], packetId: number, reasonCode: number): void {
    this.context.metrics.controlPacketsSent += 1;
    appendAcknowledgement(this.outbox, type, packetId, this.withProperties ? reasonCode : 0);
  }

  /** Refuses a PUBLISH by PUBACK or PUBREC. Before 5.0 that acknowledges it. */
  refusePublish(
    type: typeof PacketType.puback | typeof PacketType.pubrec,
    packetId: number,
    refusal: Refusal,
  ): void {
    const { reasonCode } = refusal;
    this.send({ type, packetId, reasonCode, properties: this.explanation(refusal) });
  }

  /** Refuses a CONNECT: CONNACK, then the end. Only before CONNACK. */
  refuse(reasonCode: number, details: Partial<ConnectRefusal> = {}): void {
    if (this.phase !== Phase.connecting) return;
    this.#sendLast({ type: PacketType.connack, sessionPresent: false, reasonCode }, details);
    this.reasonCode = reasonCode;
    this.#close();
  }

  /** Ends an open connection. In 5.0 it says why, unless `details` is null. [MQTT-3.14.0-1] */
  disconnect(reasonCode: number, details: Partial<ConnectRefusal> | null = {}): void {
    if (this.phase !== Phase.open) {
      if (this.phase === Phase.connecting) this.terminate();
      return;
    }
    if (this.withProperties && details !== null) {
      this.#sendLast({ type: PacketType.disconnect, reasonCode }, details);
    }
    this.reasonCode = reasonCode;
    this.#close();
  }

  /** Ends the connection after the client's DISCONNECT: sends what is written and closes. */
  finish(reasonCode: number): void {
    this.reasonCode = reasonCode;
    this.closedByClient = true;
    this.#close();
  }

  /** Ends the connection without a word. */
  terminate(): void {
    if (this.phase === Phase.closed) return;
    this.#leave();
    this.#stream.destroy();
  }

  #encode(packet: Packet): Uint8Array | null {
    return encodePacket(packet, this.version, this.peerPacketBytesMax);
  }

  /** Sends CONNACK or DISCONNECT with what fits of `details`, which also hold the reason code. */
  #sendLast(packet: ConnackPacket | DisconnectPacket, details: Partial<ConnectRefusal>): void {
    const { serverReference } = details;
    const properties = { serverReference, ...this.explanation(details) };
    if (!this.send({ ...packet, properties })) this.send(packet);
  }

  /** Sends what is written, then closes; a client that does not take it is cut after a grace. */
  #close(): void {
    if (this.phase >= Phase.closing) return;
    this.#leave();
    this.outbox.end(this.closedByClient);
    this.context.wheel.set(this, this.context.limits.closeGraceMs);
  }

  #leave(): void {
    if (this.phase >= Phase.closing) return;
    this.phase = Phase.closing;
    this.permitUntil(undefined);
    this.#pause?.cancel();
    this.#slow?.end();
    this.context.unfinished.release(this);
    this.context.durability?.leave(this);
    if (this.#held) this.#hearGoodbye();
    this.#handlers.onGone(this);
  }

  /**
   * A DISCONNECT that was received counts, though what stands before it was not handled and never
   * will be. [MQTT-3.14.4-3]
   */
  #hearGoodbye(): void {
    try {
      if (!skipToDisconnect(this.reader)) return;
      this.tap?.received(this.reader);
      void this.#handlers.onPacket(this);
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
    }
  }

  #newReader(): FrameReader {
    const isOpen = this.phase === Phase.open;
    const otherBytesMax = isOpen ? this.context.limits.subscribeBytesMax : this.packetBytesMax;
    return takeReader(this.version, this.packetBytesMax, otherBytesMax);
  }

  #readPackets(): void {
    const { reader, rate, tap } = this;
    const handlers = this.#handlers;
    const { metrics, load, turns, unfinished } = this.context;
    const debtMs = rate === null ? 0 : rate.fill();
    if (debtMs > 0) {
      this.#wait(debtMs);
      return;
    }
    let packets = 0;
    let publishes = 0;
    let waitMs = 0;
    try {
      while (this.phase < Phase.closing && reader.next()) {
        packets += 1;
        if (tap !== null) tap.received(reader);
        const isPublish = reader.header >> 4 === PacketType.publish && this.phase === Phase.open;
        const pending = isPublish ? this.#publish(rate) : this.#other();
        if (isPublish) publishes += 1;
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
        if ((!isPublish || (packets & lookMask) === 0) && turns.isOver) break;
      }
    } catch (error) {
      // Nothing may follow our DISCONNECT, so what came before goes out first.
      handlers.onChunkEnd(this);
      this.#fail(error);
    }
    handlers.onChunkEnd(this);
    if (packets > 0) {
      metrics.packetsReceived += packets;
      if (unfinished.size > 0) unfinished.release(this);
    } else if (this.phase === Phase.connecting) unfinished.hold(this, reader.carriedBytes);
    if (this.phase >= Phase.closing) reader.detach();
    else if (!this.#held) {
      if (waitMs > 0) {
        metrics.publishersPaused += 1;
        this.#wait(waitMs);
      } else if (this.outbox.isOverrun) this.#hold(this.#drained());
      else if (turns.isOver) this.#rest(go => turns.wait(go));
      else if (publishes > 0 && load.isOverloaded) this.#wait(overloadPauseMs);
      else {
        this.#ahead = null;
        if (reader.isEmpty) {
          giveReader(reader);
          this.#reader = null;
        }
      }
    }
  }

  #publish(rate: InboundRate | null): void | Promise<void> {
    const { start, end } = this.reader;
    if (rate === null || rate.takePublish(end - start)) return this.#handlers.onPublish(this);
    this.#handlers.onPublishRefused(this);
    return undefined;
  }

  #other(): void | Promise<void> {
    if (this.#ahead?.passes(this.reader.header)) return undefined;
    return this.#handlers.onPacket(this);
  }

  #hear(ahead: Ahead, chunk: Uint8Array): void {
    const own = this.#reader;
    this.#reader = ahead.reader;
    ahead.hear(chunk, () => {
      if (this.phase === Phase.open) void this.#handlers.onPacket(this);
    });
    this.#reader = own;
  }

  /** Reads no further for a while. */
  #wait(delayMs: number): void {
    this.#rest(go => this.context.clock.after(delayMs, go));
  }

  /** Reads no further until `begin` calls what it is given. */
  #rest(begin: (go: () => void) => Timer): void {
    this.#stop();
    this.#pause = begin(() => {
      this.#pause = null;
      this.context.turns.begin(this, 0);
      this.#release();
    });
  }

  /** Settles once the client has taken what it was sent, to half the budget. */
  #drained(): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#onDrained = resolve;
    return promise;
  }

  /** Reads no further until `pending` is settled. */
  #hold(pending: Promise<void>): void {
    this.#stop();
    // Read on behind a lone CONNECT, to notice a client that gives up while it is checked.
    if (this.phase === Phase.connecting && this.reader.rest.length === 0) this.#stream.resume();
    if (this.#ahead !== null) {
      const { rest } = this.reader;
      if (this.#ahead.isNew) this.#hear(this.#ahead, rest);
      if (this.phase === Phase.open && rest.length <= aheadBytesMax) this.#stream.resume();
    }
    pending.then(
      () => this.#release(),
      error => {
        // What stands behind a fault is not looked at.
        this.#held = false;
        this.#fail(error);
        this.#release();
      },
    );
  }

  #stop(): void {
    this.#held = true;
    this.reader.detach();
    this.#stream.pause();
  }

  #release(): void {
    this.#held = false;
    if (this.phase >= Phase.closing) return;
    this.#markAlive();
    this.#stream.resume();
    this.#readPackets();
  }

  /** The peer broke the protocol, or we have a fault: either costs this connection only. */
  #fail(error: unknown): void {
    const isProtocolError = error instanceof ProtocolError;
    const reasonCode = isProtocolError ? error.reasonCode : ReasonCode.implementationSpecificError;
    this.#report(reasonCode, error);
    if (this.phase !== Phase.connecting) this.disconnect(reasonCode);
    else if (this.client.clientId !== '') this.refuse(reasonCode);
    else if (this.reader.header >> 4 === PacketType.connect) this.#refuseUndecoded(reasonCode);
    else this.terminate();
  }

  #report(reasonCode: number, error: unknown): void {
    this.context.hookRunner.report(this.client, reasonCode, error);
  }

  /** Answers a CONNECT that could not be decoded, in the format of the version it names. */
  #refuseUndecoded(reasonCode: number): void {
    const level = protocolLevel(this.reader);
    this.version = level >= 5 ? 5 : 4;
    if (level >= 5 || reasonCode === ReasonCode.unsupportedProtocolVersion) {
      this.refuse(reasonCode);
    } else this.terminate();
  }
}
