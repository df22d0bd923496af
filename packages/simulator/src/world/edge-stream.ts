/**
 * The broker's end of a connection. Shows the model each packet as the broker receives or sends it,
 * regardless of network faults. Stops at once when the process dies.
 */
import { type Packet, ProtocolError } from '@godwit/protocol';
import { poison } from '@godwit/testkit/internal';
import type { ByteStream, StreamHandlers } from '@godwit/transport';
import type { EdgeObserver } from '../model/edge-observer.ts';
import { PacketLane } from './packet-lane.ts';

export class EdgeStream implements ByteStream {
  readonly kind: string = 'memory';
  readonly remoteAddress: string = 'simulated';
  readonly remotePort: number = 0;
  /** Whether either side has closed the stream. */
  isClosed = false;
  /** The client identifier of CONNECT. */
  clientId: string | null = null;
  readonly #stream: ByteStream;
  readonly #observer: EdgeObserver | null;
  readonly #inbound: PacketLane;
  readonly #outbound: PacketLane;
  readonly #wallMs: () => number;
  #isDead = false;
  /** Writes that were not taken over yet; they began together. */
  #writing = 0;
  #writtenMs = 0;
  /** Since when the data of the current writes may have waited behind earlier writes. */
  #sinceMs = 0;
  /** True right after the earlier writes have completed. */
  #isNext = false;

  /** @param observer null for a link between homes, which does not carry MQTT */
  constructor(stream: ByteStream, observer: EdgeObserver | null, wallMs: () => number) {
    this.#wallMs = wallMs;
    this.#stream = stream;
    this.#observer = observer;
    this.#inbound = new PacketLane();
    this.#outbound = new PacketLane();
  }

  get isObserved(): boolean {
    return this.#observer !== null;
  }

  get bufferedBytes(): number {
    return this.#stream.bufferedBytes;
  }

  open(handlers: StreamHandlers): void {
    this.#stream.open({
      onData: chunk => {
        if (this.#isDead) return;
        this.#look(this.#inbound, chunk, packet => {
          if ('protocolVersion' in packet) {
            this.clientId = packet.clientId;
            this.#inbound.version = packet.protocolVersion;
            this.#outbound.version = packet.protocolVersion;
          }
          this.#observer?.received(packet);
        });
        // A real transport reads the next bytes into the same memory.
        const lent = new Uint8Array(chunk);
        handlers.onData(lent);
        poison(lent);
      },
      onEnd: () => {
        if (this.#isDead) return;
        this.#closed();
        handlers.onEnd();
      },
      onDrain: () => {
        if (!this.#isDead) handlers.onDrain();
      },
      onClose: error => {
        if (this.#isDead) return;
        this.#closed();
        handlers.onClose(error);
      },
    });
  }

  write(bytes: Uint8Array, done?: () => void): void {
    if (this.#isDead) return;
    const nowMs = this.#wallMs();
    if (this.#writing === 0) {
      this.#sinceMs = this.#isNext ? this.#writtenMs : nowMs;
      this.#writtenMs = nowMs;
    }
    this.#writing += 1;
    this.#look(this.#outbound, bytes, (packet, frame) => {
      this.#observer?.sent(packet, frame.length, nowMs - this.#sinceMs);
    });
    this.#stream.write(bytes, () => {
      this.#writing -= 1;
      if (this.#isDead) return;
      this.#isNext = this.#writing === 0;
      done?.();
      this.#isNext = false;
    });
  }

  cork(): void {
    this.#stream.cork();
  }

  uncork(): void {
    this.#stream.uncork();
  }

  pause(): void {
    this.#stream.pause();
  }

  resume(): void {
    if (!this.#isDead) this.#stream.resume();
  }

  end(): void {
    if (this.#isDead) return;
    this.#closed();
    this.#stream.end();
  }

  destroy(): void {
    if (this.#isDead) return;
    this.#closed();
    this.#stream.destroy();
  }

  /** Simulates the broker's death: the peer sees a reset, and no other callback runs. */
  kill(): void {
    this.#isDead = true;
    this.#stream.destroy();
  }

  #look(
    lane: PacketLane,
    chunk: Uint8Array,
    visit: (packet: Packet, frame: Uint8Array) => void,
  ): void {
    if (this.isClosed || this.#observer === null) return;
    try {
      lane.push(chunk, visit);
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      this.#observer.garbled(lane === this.#outbound, error.message);
    }
  }

  #closed(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.#observer?.closed(this.#writing === 0 ? 0 : this.#wallMs() - this.#writtenMs);
  }
}
