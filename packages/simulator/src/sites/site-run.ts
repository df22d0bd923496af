/**
 * One seed of a site with `exactlyOnce`. Both sides write retained values while the line is cut, and
 * while the brokers are killed and restored. Whenever the faults pause, the run checks three things:
 *
 * 1. Both sides have the same values, deletions included, and the newer value has won.
 * 2. Each command has arrived, although it has copied the user properties of a reading.
 * 3. Real loops have ended, and another cut publishes nothing again.
 */
import { deepEqual, equal, ok } from 'node:assert/strict';
import type { BrokerMessage } from '@godwit/broker';
import type { Backup, SiteBroker } from './site-broker.ts';
import { SitePair } from './site-pair.ts';

const flows = ['down', 'both', 'up', 'both'].map((level, at) =>
  at < 2
    ? { name: `in${at}`, from: `r:site7/${level}/#`, to: '{topic.replace("site7/", "")}' }
    : { name: `out${at}`, from: `${level}/#`, to: 'r:site7/{topic}', sendRetained: true },
);
const topics = ['down', 'up', 'both'].flatMap(level => [1, 2, 3].map(n => `${level}/${n}`));
const [roundCount, stepsPerRound] = [3, 20];
/** Of two writers, the later one wins only beyond the same second. */
const writersApartMs = 2000;

/** @throws AssertionError */
export async function runSite(seed: number): Promise<void> {
  await using pair = await SitePair.start({ seed, query: 'exactlyOnce=true', flows });
  const run = new SiteRun(pair, seed);
  for (let round = 0; round < roundCount; round += 1) await run.round();
}

class SiteRun {
  readonly #pair: SitePair;
  /** The broker that this seed restores; null for neither. */
  readonly #restored: SiteBroker | null;
  /** The newest value of each topic, unless a documented limit allows another one. */
  readonly #newest = new Map<string, string>();
  /** The commands that the centre has stored. */
  readonly #commands: string[] = [];
  /** The wall seconds of each topic's writes at the site. */
  readonly #writtenAt = new Map<string, number[]>(topics.map(topic => [topic, []]));
  /** The topics whose newest value the site has written. */
  readonly #sites = new Set<string>();
  #backup: Backup | undefined;
  #backupSecond = 0;
  #hasRestored = false;
  #count = 0;

  constructor(pair: SitePair, seed: number) {
    const { site, centre } = pair;
    this.#pair = pair;
    this.#restored = [null, site, centre][seed % 3];
    centre.onMessage = message => {
      if (message.topic === 'site7/up/loop') void answer(centre, message, 'site7/down/loop');
      if (message.topic !== 'site7/up/alarm') return;
      const text = `stop ${message.payload}`;
      void answer(centre, message, 'site7/down/stop', text).then(() => this.#commands.push(text));
    };
    site.onMessage = message => {
      if (message.topic === 'down/loop') void answer(site, message, 'up/loop');
    };
  }

  async round(): Promise<void> {
    const { random, clock } = this.#pair;
    if (this.#backup !== undefined) await this.#restore(this.#backup);
    const backupAt = random.int(0, stepsPerRound - 1);
    for (let step = 0; step < stepsPerRound; step += 1) {
      if (step === backupAt) {
        this.#backup = await this.#restored?.backup();
        this.#backupSecond = this.#second;
      }
      await (random.chance(0.7) ? this.#publish() : this.#disturb());
      await clock.advance(random.pick([0, 5, 30, 200, 3000]));
    }
    await this.#pair.settle();
    this.#checkValues();
    await this.#checkMessages();
  }

  get #second(): number {
    return Math.floor(this.#pair.clock.wallMs() / 1000);
  }

  async #publish(): Promise<void> {
    const { random, clock, site, centre } = this.#pair;
    const text = `${++this.#count}`;
    if (random.chance(0.25)) return await site.publish(random.pick(['up/alarm', 'up/loop']), text);
    const topic = random.pick(topics);
    const isShared = topic.startsWith('both');
    const isAtSite = isShared ? random.chance(0.5) : topic.startsWith('up');
    const value = random.chance(0.25) ? '' : text;
    const fields = { qos: random.pick([0, 1] as const), retain: true };
    if (isShared) await clock.advance(writersApartMs);
    if (isAtSite) this.#writtenAt.get(topic)!.push(this.#second);
    if (isAtSite) await site.publish(topic, value, fields);
    else await centre.publish(`site7/${topic}`, value, fields);
    this.#newest.set(topic, value);
    if (isAtSite) this.#sites.add(topic);
    else this.#sites.delete(topic);
    // The refill of a restored centre replaces a value that is written while the site asks for it.
    const mayMeetRefill = this.#hasRestored && this.#restored === centre;
    if (isShared && !isAtSite && mayMeetRefill) this.#newest.delete(topic);
  }

  async #disturb(): Promise<void> {
    const pair = this.#pair;
    const victim = pair.random.pick([null, null, pair.site, pair.centre]);
    if (victim === null) {
      pair.isDown = pair.random.chance(0.5);
      return pair.cut();
    }
    // A value with QoS 0 is not acknowledged, and reaches the disk a moment later.
    await pair.clock.advance(20);
    victim.kill();
    await victim.start();
  }

  async #restore(backup: Backup): Promise<void> {
    const isCentre = this.#restored === this.#pair.centre;
    await this.#restored!.restore(backup);
    this.#hasRestored = true;
    for (const topic of this.#newest.keys()) {
      // A site knows only the second of a value, so it cannot order two on both sides of its backup.
      const lastTwo = this.#writtenAt.get(topic)!.slice(-2);
      const isTied = lastTwo.filter(second => second === this.#backupSecond).length === 2;
      // A restored centre has lost its own writes.
      if (isCentre ? !this.#sites.has(topic) : isTied) this.#newest.delete(topic);
    }
  }

  #checkValues(): void {
    const { site, centre } = this.#pair;
    for (const topic of topics) {
      const value = centre.valueOf(`site7/${topic}`);
      equal(value, this.#newest.get(topic) ?? value, `${topic} is not the newest at the centre`);
      // A site does not read the topics that only go up, so its restore may leave them different.
      if (!(this.#hasRestored && this.#restored === site && topic.startsWith('up')))
        equal(site.valueOf(topic), value, `${topic} differs at the site`);
    }
  }

  async #checkMessages(): Promise<void> {
    const { site, centre } = this.#pair;
    const arrived = site.textsOf('down/stop');
    for (const command of this.#commands) ok(arrived.includes(command), `${command} is lost`);
    const counts = [site.seen.length, centre.seen.length];
    this.#pair.cut();
    await this.#pair.settle();
    const further = [site, centre].flatMap(({ seen }, at) => seen.slice(counts[at]));
    deepEqual(
      further.map(({ topic, payload }) => `${topic} ${payload}`),
      [],
      'messages circle, or unchanged values are published again',
    );
  }
}

/** Publishes a new message with the user properties of `message`, as Node-RED does. */
function answer(
  { broker }: SiteBroker,
  { payload, properties }: BrokerMessage,
  topic: string,
  text: string = `${payload}`,
): Promise<unknown> {
  const copied = { userProperties: properties?.userProperties ?? [] };
  return broker.publishDurably([
    { topic, payload: Buffer.from(text), qos: 1, retain: false, properties: copied },
  ]);
}
