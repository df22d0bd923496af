/** Plays the homes by hand, to show which histories the check of the order accepts. */
import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import type { PublishPacket } from '@godwit/protocol';
import { VirtualClock } from '@godwit/testkit';
import type { Plant } from '../plant/plant.ts';
import type { PlantClient, Role } from '../plant/plant-client.ts';
import { Order } from './order.ts';

/** The publishing clients are on home `a`, and the subscribing clients are on home `w`. */
class Homes {
  readonly clock = new VirtualClock();
  readonly machines = ['a', 'w', 'other'].map(name => ({ name, isReady: true, hasRoom: true }));
  readonly backbone = { isWhole: true, healedAtMs: Number.NEGATIVE_INFINITY };
  readonly switches = new Set<string>();
  readonly faults: string[] = [];
  readonly lines: string[] = [];
  readonly trace = { add: (line: string) => this.lines.push(line) };
  readonly sent: PublishPacket[] = [];
  readonly order: Order;
  readonly #roles: Role[] = [];
  isLinked = true;
  /** The outcome of each random choice: whether to retain, and whether to write after a PUBACK. */
  #chance = false;
  #retained = 0;
  unacknowledged = 0;

  constructor() {
    this.order = new Order({
      world: this,
      random: { pick: ([first]: unknown[]) => first, chance: () => this.#chance },
      open: () => this.clock.after(100, () => this.#send('order-probe', this.#retained, true)),
      addClient: (role: Role) => {
        this.#roles.push(role);
        return { role, isConnected: true, send: (packet: PublishPacket) => this.sent.push(packet) };
      },
    } as unknown as Plant);
  }

  readonly homeOf = (name: string): string => name[0];
  readonly fail = (fault: string) => this.faults.push(fault);
  readonly advance = (ms: number): Promise<void> => this.clock.advance(ms);

  subscribe(): this {
    for (const role of this.#roles) role.onSubscribed?.();
    return this;
  }

  write(retain: boolean): void {
    this.#chance = retain;
    void this.order.actions[0][1]();
  }

  acknowledge(number: number, reasonCode = 0, writesAgain = false): void {
    this.#chance = writesAgain;
    this.#roles[0].onPuback!(number, reasonCode);
  }

  deliver(...numbers: number[]): void {
    for (const number of numbers) this.#send('watcher', number, false);
  }

  /** Makes the link, a disk or the named homes fail for a moment. */
  async interrupt(parts: readonly string[]): Promise<void> {
    for (const failing of [parts, []]) {
      this.backbone.isWhole = !failing.includes('link');
      this.machines[0].hasRoom = !failing.includes('disk');
      for (const machine of this.machines) machine.isReady = !failing.includes(machine.name);
      await this.advance(20);
    }
  }

  /** Ends the run with this write as the retained value. */
  async finish(retained: number): Promise<void> {
    this.#retained = retained;
    this.order.end();
    await this.order.finish();
    equal(this.clock.timerCount, 0);
  }

  #send(prefix: string, number: number, retain: boolean): void {
    const client = { acknowledge: () => this.unacknowledged-- } as unknown as PlantClient;
    for (const role of this.#roles.filter(({ clientId }) => clientId.startsWith(prefix))) {
      this.unacknowledged += 1;
      role.onMessage!({ ...this.sent[number - 1], retain }, client);
    }
  }
}

test('writing starts when all watchers have subscribed, and each accepted write is owed', () => {
  const homes = new Homes();
  homes.write(false);
  equal(homes.sent.length, 0);
  homes.subscribe().write(false);
  homes.acknowledge(1, 0, true);
  homes.acknowledge(2, 0x97);
  equal(homes.sent.length, 2);
  deepEqual(
    homes.order.open(),
    [0, 1, 2, 3].map(i => `watcher${i} never got write 1`),
  );
  homes.deliver(1);
  deepEqual([homes.order.open(), homes.unacknowledged], [[], 0]);
  match(homes.lines.join(), /gets write 1.*write 1 is acknowledged.*sees write 1/);
});

for (const [kind, gapMs, failing, isFault] of [
  ['plain', 999, [], false],
  ['plain', 1000, [], true],
  ['plain', 1000, ['a'], false],
  ['strict', 0, [], true],
  ['retained', 0, [], true],
  ['retained', 199, ['other'], false],
  ['retained', 200, ['other'], true],
  ['retained', 500, ['a', 'other'], false],
  ['retained', 500, ['link'], false],
  ['retained', 500, ['disk'], false],
] as const) {
  test(`a ${kind} write ${isFault ? 'must not' : 'may'} be overtaken after ${gapMs} ms, with faults of [${failing}]`, async () => {
    const homes = new Homes().subscribe();
    if (kind === 'strict') homes.switches.add('strict-order');
    await homes.interrupt(failing);
    homes.write(kind === 'retained');
    homes.acknowledge(1);
    await homes.advance(gapMs);
    homes.write(false);
    homes.deliver(2, 1);
    equal(homes.faults[0], isFault ? 'watcher0 saw write 2 before 1' : undefined);
  });
}

test('the later of two acknowledged writes must be retained, and a repeat is no fault', async () => {
  for (const [isAcknowledged, retained, faults] of [
    [true, 2, []],
    [false, 1, []],
    [true, 1, ['$order/0 retains write 1 instead of 2']],
  ] as const) {
    const homes = new Homes().subscribe();
    homes.write(true);
    homes.acknowledge(1);
    homes.write(true);
    if (isAcknowledged) homes.acknowledge(2);
    homes.deliver(1, 2, retained);
    await homes.finish(retained);
    deepEqual(homes.faults, faults);
  }
});

test('after a race, only a prompt restart of its home excuses a watcher with the wrong value', async () => {
  for (const [home, afterMs, isFault] of [
    ['w', 0, false],
    ['w', 2100, true],
    ['other', 0, true],
  ] as const) {
    const homes = new Homes().subscribe();
    homes.write(true);
    homes.write(true);
    for (const number of [1, 2]) homes.acknowledge(number);
    homes.deliver(2, 1);
    await homes.advance(afterMs);
    await homes.interrupt([home]);
    await homes.finish(2);
    equal(
      homes.faults[0],
      isFault ? 'watcher0 ends with write 1, but $order/0 retains 2' : undefined,
    );
  }
});
