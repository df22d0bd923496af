/** The broker's side of one run of a flow: it serves the run from the flow's reader and dead letters. */

import type { Broker, MessageInit, PublishedDurably, Reader } from '@godwit/broker';
import { topicMatchesFilter } from '@godwit/protocol';
import type { Backlog, BatchBounds, LocalValue, Located, Position, Role } from '@godwit/remotes';
import { lastNumberOfSiteId, nextTurn, numberOfSiteId, siteIdOf } from '@godwit/remotes';
import { type Clock, sleep } from '@godwit/runtime';
import { affordable } from '@godwit/runtime/memory';
import { isBridgeFlow } from '../config/bridge-flows.ts';
import { defaultBytesMax, type FlowSettings } from '../config/settings.ts';
import { isCentre } from '../config/site-name.ts';
import type { StoredBirths } from '../decode/decoder.ts';
import { parseEndpoint } from '../rules/endpoint.ts';
import type { DeadLetter, FlowCounts, FlowJob, FlowPort, Outage, Start } from '../run/flow-port.ts';
import { decodeMessage, type TimedBatch } from '../run/queued-message.ts';
import type { BirthLog } from './birth-log.ts';
import { incomingKeeping, outgoingKeeping, type TargetState } from './bridge-keeping.ts';
import type { DeadLetters } from './dead-letters.ts';
import type { FlowLog, FlowMonitor } from './flow-monitor.ts';
import { LocalState } from './local-state.ts';
import { RetainedRefill } from './retained-refill.ts';
import type { SavedState } from './saved-state.ts';
import { oldestSteadyMs, steadyNowMs, withSteadyTimes } from './steady-time.ts';

/** The parts that all flows share. */
export interface FlowHost {
  readonly broker: Broker;
  readonly clock: Clock;
  readonly state: SavedState;
  readonly log: FlowLog;
  /** False while another node of a cluster may have taken over. */
  isCurrent(): boolean;
  /** A connection to a remote has opened or closed. */
  onConnection(): void;
}

/** The parts of one flow that outlive its runs. */
export interface FlowParts extends FlowHost {
  readonly reader: Reader;
  readonly dead: DeadLetters;
  readonly monitor: FlowMonitor;
  /** Null unless the flow decodes Sparkplug. */
  births: BirthLog | null;
  /** The highest number that the target can have got from this data. */
  sentUpTo: number;
  /** The highest number that the present target has acknowledged since the broker started. */
  writtenUpTo: number;
  /** The number of the newest message that was on the disk when the broker started. */
  readonly recoveredUpTo: number;
  /** The last message that was read, unless it was large. */
  latest: { readonly packet: Uint8Array; readonly timeMs: number } | null;
  /** An operator has resumed the flow after it paused itself, and no run has acted on that yet. */
  isResumed: boolean;
}

const certificates = '$sparkplug/certificates/';
const pollMs = 100;
const latestBytesMax = 65_536;
/** Upper bounds on one read for a large batch, so that clients get their turn in between. */
const stepMessagesMax = 5000;
const stepBytesMax = 1024 * 1024;
/** A bridge's source waits one turn at most for this many messages, while its target is behind. */
const awaitedMessagesPerTurn = 32;
/** The memory of a record beside its bytes, and the copies of a batch while it is encoded. */
const [recordBytes, batchCopies] = [2000, 8];

/** The certificate for the topic of a birth. This broker has none for the nodes of a remote. */
export async function certificateOf(
  broker: Broker,
  { from }: FlowSettings,
  topic: string,
): Promise<Uint8Array | null> {
  if (parseEndpoint(from).remote !== null) return null;
  const found = await broker.inspector.findRetained(certificates + topic);
  // Without the copy, the buffer around the payload would be cloned for the flows' thread.
  return found === undefined ? null : new Uint8Array(found.payload);
}

export class ReaderPort implements FlowPort {
  readonly #parts: FlowParts;
  readonly #flow: FlowSettings;
  readonly #stop: AbortSignal;
  /** Ends the reads of the current connection. */
  #reads = new AbortController();
  readonly #refill: RetainedRefill;
  readonly #local: LocalState | null;
  readonly #isBridge: boolean;
  #target: TargetState = 'starting';
  #warnedAt = -1;
  #keepsPositions = false;
  #connection = 0;

  constructor(parts: FlowParts, job: FlowJob, stop: AbortSignal) {
    const { flow, source, target } = job;
    this.#parts = parts;
    this.#flow = flow;
    this.#stop = stop;
    this.#refill = new RetainedRefill(parts, parseEndpoint(flow.from).place, stop);
    this.#local = LocalState.of(parts.broker, parts.reader, job, stop);
    parts.reader.notesDeletions = flow.sendRetained && target !== null && isCentre(target);
    this.#isBridge = isBridgeFlow(flow, source, target);
    if (!this.#isBridge) return;
    parts.reader.keeping = message => {
      if (source !== null) return incomingKeeping(flow, message);
      const keeping = outgoingKeeping(flow, message, this.#target);
      // The sender counts the messages that it skips in the same way.
      if (keeping === 'skip') parts.monitor.count({ done: 1 });
      return keeping;
    };
  }

  /** Call it when the run has ended. */
  close(): void {
    this.#reads.abort();
    this.#parts.reader.keeping = undefined;
  }

  async rewind(stored: Position | null | undefined): Promise<Start> {
    const { reader, state, dead } = this.#parts;
    this.#stop.throwIfAborted();
    this.#reads.abort();
    this.#reads = new AbortController();
    const connection = ++this.#connection;
    this.#noteTarget('up');
    reader.again();
    if (stored !== undefined) this.#compare(stored);
    this.#keepsPositions = stored !== undefined;
    // Only a centre that still knows the flow's position is sure to have its retained messages.
    if (!stored) state.of(this.#flow.name).refilled = undefined;
    if (stored === null) state.of(this.#flow.name).accepted = undefined;
    await state.save();
    const { waitingMessages, doneUpTo, lastNumber } = reader.stats;
    const { epoch } = state.of(this.#flow.name);
    const { isResumed } = this.#parts;
    this.#parts.isResumed = false;
    return {
      epoch,
      connection,
      isIdle: waitingMessages === 0,
      lastNumber,
      isResumed,
      ...(await dead.index(doneUpTo)),
    };
  }

  async read(messagesMax: number, bytesMax: number): Promise<TimedBatch | null> {
    const parts = this.#parts;
    const { signal } = this.#reads;
    const batch = await parts.reader.read(messagesMax, bytesMax, signal);
    while (!parts.isCurrent() && !signal.aborted) await sleep(parts.clock, pollMs, signal);
    if (batch === null || signal.aborted) return null;
    const packet = batch.bytes.subarray(batch.ends.at(-2));
    if (packet.length <= latestBytesMax) {
      parts.latest = { packet: packet.slice(), timeMs: batch.timesMs.at(-1)! };
    }
    parts.sentUpTo = Math.max(parts.sentUpTo, batch.numbers.at(-1)!);
    const hasMore = parts.reader.stats.lastNumber > batch.numbers.at(-1)!;
    // A bridge may run on the broker's thread, where clients need their turn between its batches.
    if (hasMore && this.#isBridge) await nextTurn(parts.clock);
    return { ...withSteadyTimes(batch, parts.reader, parts.clock), hasMore };
  }

  async collect({ seconds, ...wanted }: BatchBounds): Promise<TimedBatch[]> {
    // Threads can take most of a small budget, and a batch has only the rest.
    const { fixedBytes, budgetBytes } = this.#parts.broker.memory;
    const restFraction = Math.max(1 / 4, 1 - fixedBytes / budgetBytes);
    const bounds = {
      seconds,
      messagesMax: affordable(wanted.messagesMax, recordBytes),
      bytesMax: affordable(wanted.bytesMax, batchCopies / restFraction),
    };
    const { reader, clock } = this.#parts;
    const { signal } = this.#reads;
    while (!(await this.#isDue(bounds)) && !signal.aborted) await sleep(clock, pollMs, signal);
    const { lastNumber } = reader.stats;
    const batches: TimedBatch[] = [];
    let { messagesMax, bytesMax } = bounds;
    while (!signal.aborted) {
      const batch = await this.read(
        Math.min(messagesMax, stepMessagesMax),
        Math.min(bytesMax, stepBytesMax),
      );
      if (batch === null) break;
      batches.push(batch);
      messagesMax -= batch.ends.length;
      bytesMax -= batch.bytes.length;
      if (messagesMax <= 0 || bytesMax <= 0 || batch.numbers.at(-1)! >= lastNumber) return batches;
      await nextTurn(clock);
    }
    return [];
  }

  async locate(siteId: number, isLive: boolean = false): Promise<Located> {
    const { reader, state } = this.#parts;
    const { doneUpTo } = reader.stats;
    const number = numberOfSiteId(siteId, doneUpTo);
    const batch = await reader.peek!(number - 1, 1, 0);
    const found = batch && decodeMessage(batch.bytes, batch.numbers[0], batch.timesMs[0]);
    const isIt = found !== null && siteIdOf(found.number, found.timeMs, found.topic) === siteId;
    const isUnknown = !this.#compareAccepted(siteId, isIt, isLive) && siteId !== 0;
    // Once a restored site has sent one message, the centre's id is known, but the backlog is still old.
    const mayBeBehind = isUnknown || doneUpTo < this.#parts.recoveredUpTo;
    // The id has vouched for the time already.
    const timeMs = Number.MAX_SAFE_INTEGER;
    const { epoch } = state.of(this.#flow.name);
    return { epoch, number: isIt ? number : doneUpTo, timeMs, mayBeBehind };
  }

  async noteAccepted(siteId: number, retainedNumber: number): Promise<void> {
    const saved = this.#parts.state.of(this.#flow.name);
    saved.accepted = {
      to: this.#flow.to,
      siteId,
      retainedNumber: retainedNumber || (saved.accepted?.retainedNumber ?? 0),
      upTo: this.#parts.reader.stats.doneUpTo,
    };
  }

  async queueRetained(): Promise<void> {
    const { name, from, to, sendRetained } = this.#flow;
    const { state } = this.#parts;
    const saved = state.of(name);
    if (!sendRetained || saved.refilled === `${from} ${to}`) return;
    void this.#refill.request().then(async isWhole => {
      if (!isWhole || !this.#keepsPositions) return;
      saved.refilled = `${from} ${to}`;
      // On a full disk the next save includes this change.
      await state.save().catch(() => {});
    });
  }

  async backlogs(): Promise<readonly Backlog[] | null> {
    return this.#local?.backlogs() ?? null;
  }

  async ownWrites(): Promise<readonly LocalValue[]> {
    return (await this.#local?.ownWrites()) ?? [];
  }

  async offerOwnWrites(topics: readonly string[]): Promise<void> {
    await this.#local?.offer(topics);
  }

  async localValues(): Promise<readonly LocalValue[]> {
    return (await this.#local?.values()) ?? [];
  }

  async queueHostDeaths(): Promise<void> {
    if (this.#parts.isCurrent()) await this.#local?.queueHostDeaths();
  }

  async certifiedNodes(): Promise<string[]> {
    const nodes: string[] = [];
    const { place } = parseEndpoint(this.#flow.from);
    const visit = async ({ topic }: MessageInit): Promise<void> => {
      const birth = topic.slice(certificates.length);
      const [, group, , node] = birth.split('/');
      if (topicMatchesFilter(birth, place)) nodes.push(`${group}/${node}`);
    };
    const filter = `${certificates}spBv1.0/+/NBIRTH/+`;
    await this.#parts.broker.inspector.eachRetained(filter, visit, this.#reads.signal);
    return nodes;
  }

  async bury(letters: readonly DeadLetter[]): Promise<void> {
    const { dead, monitor, log } = this.#parts;
    await dead.add(letters);
    monitor.count({ dead: letters.length });
    const [{ packet, reason }] = letters;
    log('warn', 'dead letter', {
      topic: decodeMessage(packet, 0, 0).topic,
      reason,
      count: letters.length,
    });
  }

  async done(
    upTo: number,
    counts: Partial<FlowCounts>,
    written: [string, number][],
    progress?: Parameters<FlowPort['done']>[3],
  ): Promise<void> {
    const { dead, reader, monitor, births } = this.#parts;
    const { accepted } = this.#parts.state.of(this.#flow.name);
    if (accepted !== undefined) accepted.upTo = upTo;
    this.#parts.writtenUpTo = upTo;
    if (written.length > 0) await dead.noteWritten(written);
    if (progress === undefined) reader.done(upTo);
    else {
      // A newer connection has loaded the births already, so it has to see these messages too.
      if (progress.connection !== this.#connection || this.#reads.signal.aborted) return;
      await births!.done(upTo, progress.events);
      monitor.sparkplug.metrics += progress.metrics;
      monitor.sparkplug.gaps += progress.gaps;
    }
    monitor.count(counts);
  }

  births(): Promise<StoredBirths> {
    return this.#parts.births!.current();
  }

  certificate(topic: string): Promise<Uint8Array | null> {
    return certificateOf(this.#parts.broker, this.#flow, topic);
  }

  async askForBirths(commands: readonly MessageInit[]): Promise<void> {
    const { count } = await this.publish(commands);
    this.#parts.monitor.sparkplug.rebirths += count;
    for (const { topic } of commands.slice(0, count)) {
      this.#parts.log('info', 'asked a node for a new birth', { topic });
    }
  }

  async add(messages: readonly MessageInit[]): Promise<number> {
    const { reader, clock, isCurrent } = this.#parts;
    // Without a sync to wait for, a bridge's source would outrun its target.
    const turnsMax = this.#isBridge ? messages.length / awaitedMessagesPerTurn : 0;
    for (let turn = 0; turn < turnsMax && reader.stats.waitingMessages > 0; turn += 1)
      await nextTurn(clock);
    return await reader.add(isCurrent() ? messages : [], true);
  }

  publish(messages: readonly MessageInit[]): Promise<PublishedDurably> {
    const { broker, isCurrent } = this.#parts;
    return broker.publishDurably(isCurrent() ? messages : [], !this.#isBridge);
  }

  async previousPlace(): Promise<string | undefined> {
    const { source } = this.#parts.state.of(this.#flow.name);
    const { remote, place } = parseEndpoint(this.#flow.from);
    return source?.remote === remote && source.place !== place ? source.place : undefined;
  }

  async isFirstRead(): Promise<boolean> {
    return this.#parts.state.of(this.#flow.name).source === null;
  }

  async unreadSince(source: string): Promise<number | undefined> {
    const { unreadSince } = this.#parts.state.of(this.#flow.name);
    return unreadSince?.source === source ? unreadSince.timeMs : undefined;
  }

  async noteUnreadSince(source: string, timeMs: number, saves: boolean): Promise<void> {
    const { state } = this.#parts;
    const saved = state.flows.get(this.#flow.name);
    if (saved !== undefined) saved.unreadSince = { source, timeMs };
    // On a full disk the next save includes this change.
    if (saves) await state.save().catch(() => {});
  }

  async report(role: Role, outage: Outage | null): Promise<void> {
    if (this.#stop.aborted) return;
    const { monitor, state, onConnection } = this.#parts;
    const end = parseEndpoint(role === 'source' ? this.#flow.from : this.#flow.to);
    monitor.report(role, end.remote, outage);
    if (role === 'target') this.#noteTarget(outage === null ? 'up' : 'down');
    onConnection();
    if (role !== 'source' || outage !== null) return;
    state.of(this.#flow.name).source = end;
    // On a full disk the next save includes this change.
    await state.save().catch(() => {});
  }

  async countDropped(dropped: number): Promise<void> {
    this.#parts.monitor.count({ dropped });
  }

  async reportUnanswered(letter: DeadLetter | null): Promise<void> {
    this.#parts.monitor.stuck = letter;
  }

  async countSkipped(count: number): Promise<void> {
    this.#parts.monitor.skippedRows += count;
  }

  /** An outage stores the messages that a bridge has in memory. Its end makes the stored ones readable. */
  #noteTarget(state: TargetState): void {
    const { reader } = this.#parts;
    this.#target = state;
    if (state === 'up') void reader.flush?.();
    // The engine itself reports a failure of the disk.
    else reader.save?.().catch(() => {});
  }

  /**
   * Asks for a refill unless the centre's last message is the expected one. A centre that restarts
   * forgets the messages that it stored for nobody, so only a missing retained message proves a loss.
   * @param isWaiting the message with this id is still in the flow's queue
   * @param isLive the centre has got the id since its start, so an unknown id is another gateway's
   * @returns whether it is the expected one
   */
  #compareAccepted(siteId: number, isWaiting: boolean, isLive: boolean): boolean {
    const { state, reader, monitor, log } = this.#parts;
    const saved = state.of(this.#flow.name);
    const { doneUpTo } = reader.stats;
    const { to } = this.#flow;
    if (saved.accepted?.to !== to) saved.accepted = undefined;
    const { siteId: expectedId, retainedNumber = 0, upTo = 0 } = saved.accepted ?? {};
    saved.accepted = { to, siteId, retainedNumber, upTo: doneUpTo };
    if (isWaiting || (siteId !== 0 && siteId === expectedId && upTo >= doneUpTo)) return true;
    saved.refilled = undefined;
    const number = lastNumberOfSiteId(siteId, doneUpTo);
    if (isLive || number >= retainedNumber || retainedNumber > doneUpTo) return false;
    saved.accepted.retainedNumber = 0;
    monitor.lostAtTarget += doneUpTo - number;
    log('warn', 'the centre has lost messages, as after a restore', { count: doneUpTo - number });
    return false;
  }

  /** Starts a new epoch if the target is ahead of the data, and warns if it is behind. */
  #compare(stored: Position | null): void {
    const { state, reader, sentUpTo, writtenUpTo, monitor, log } = this.#parts;
    const saved = state.of(this.#flow.name);
    if (stored !== null && stored.epoch !== saved.epoch) return;
    const number = stored?.number ?? 0;
    const count = reader.stats.doneUpTo - number;
    monitor.lostAtTarget += Math.max(0, writtenUpTo - number);
    this.#parts.writtenUpTo = Math.min(writtenUpTo, number);
    if (number > sentUpTo) {
      saved.epoch = state.newId();
      log('warn', 'the target is ahead of this data; waiting messages may arrive twice', {});
    } else if (count > 0 && number !== this.#warnedAt) {
      this.#warnedAt = number;
      log('warn', 'the target lacks messages: it lost data, or they were dropped or skipped', {
        count,
      });
    }
  }

  async #isDue({ messagesMax, bytesMax, seconds }: BatchBounds): Promise<boolean> {
    const { reader, clock } = this.#parts;
    const { waitingMessages, waitingBytes } = reader.stats;
    const halfFull = (this.#flow.bytesMax ?? defaultBytesMax) / 2;
    if (waitingMessages >= messagesMax || waitingBytes >= Math.min(bytesMax, halfFull)) return true;
    const oldestMs = await oldestSteadyMs(reader);
    return oldestMs !== null && Math.abs(steadyNowMs(reader, clock) - oldestMs) >= seconds * 1000;
  }
}
