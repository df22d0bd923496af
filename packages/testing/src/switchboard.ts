/** Records the traffic of a test broker's connections and applies the injected faults. */
import type { Packet } from '@godwit/protocol';
import type { Clock } from '@godwit/runtime';
import type { ByteStream } from '@godwit/transport';
import { Faults } from './faults.ts';
import { matchesFilter, type PacketFilter, type PassingPacket } from './packet-filter.ts';
import type { RecordedEvent, Recording } from './recording.ts';
import type { Waits } from './waits.ts';
import { type Ender, type Fate, Wire, type WireOwner } from './wire.ts';

const packetsMax = 10_000;

export class Switchboard implements WireOwner {
  readonly clock: Clock;
  readonly faults: Faults;
  readonly #recording: Recording;
  readonly #waits: Waits;
  /** The open connections and their numbers. */
  readonly #wires: Map<Wire, number>;
  #connections: number;
  /** Packets that no test has taken, oldest first. Above 10,000, the oldest is dropped. */
  readonly #packets: PassingPacket[];

  constructor(clock: Clock, recording: Recording, waits: Waits) {
    this.clock = clock;
    this.#recording = recording;
    this.#waits = waits;
    this.#wires = new Map();
    this.faults = new Faults(this.#wires, waits);
    this.#connections = 0;
    this.#packets = [];
  }

  /** @returns the stream that the broker gets instead */
  connect(stream: ByteStream): ByteStream {
    const wire = new Wire(stream, this);
    this.#connections += 1;
    this.#wires.set(wire, this.#connections);
    return wire;
  }

  /** Removes and returns the oldest matching packet. */
  take(filter: PacketFilter): Packet | undefined {
    const index = this.#packets.findIndex(passing => matchesFilter(filter, passing));
    return index < 0 ? undefined : this.#packets.splice(index, 1)[0].packet!;
  }

  onPacket(wire: Wire, passing: PassingPacket, bytes: Uint8Array): Fate {
    const fate = this.faults.fateOf(passing);
    this.#record(wire, {
      direction: passing.direction,
      bytes: Buffer.from(bytes).toString('hex'),
      ...(fate.kind !== 'pass' && { fate: fate.kind }),
    });
    if (passing.packet !== null) this.#packets.push(passing);
    if (this.#packets.length > packetsMax) this.#packets.shift();
    // Check the waits only after the packet has been handled.
    this.clock.defer(() => this.#waits.check());
    return fate;
  }

  onClosed(wire: Wire, endedBy: Ender): void {
    this.#record(wire, { endedBy });
    this.#wires.delete(wire);
  }

  #record(wire: Wire, event: Omit<RecordedEvent, 'atMs' | 'connection'>): void {
    const connection = this.#wires.get(wire)!;
    this.#recording.add({ atMs: this.clock.monotonicMs(), connection, ...event });
  }
}
