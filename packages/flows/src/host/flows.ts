/** All flows of one broker: follows the configuration, and does what operators ask for. */

import type { Broker, ReaderOptions } from '@godwit/broker';
import { topicMatchesFilter } from '@godwit/protocol';
import type { RemoteConfig } from '@godwit/remotes';
import { hideSecret, parseRemoteUrl, type RemoteSettings, readRemote } from '@godwit/remotes';
import {
  type Clock,
  type Random,
  Serializer,
  systemClock,
  systemRandom,
  type Timer,
} from '@godwit/runtime';
import { gatherStatus } from '@godwit/runtime/internal';
import type { Engine } from '@godwit/storage';
import { bridgeFiltersOf } from '../config/bridge-filters.ts';
import { needsNoThread } from '../config/bridge-flows.ts';
import { isOneWay, isReadBackBy } from '../config/find-loop.ts';
import { idConflictsOf } from '../config/id-conflicts.ts';
import { sendsQos2 } from '../config/qos2-flows.ts';
import {
  allFlows,
  type FlowSettings,
  type FlowsInUse,
  type FlowsSettings,
  readerOf,
  remoteOf,
  shownToOf,
} from '../config/settings.ts';
import { siteNameOf } from '../config/site-name.ts';
import { type Trial, tryDecoding, tryFlow } from '../config/try-flow.ts';
import type { BirthSource } from '../decode/decoder.ts';
import { type Endpoint, parseEndpoint } from '../rules/endpoint.ts';
import { formatJson } from '../rules/exact-json.ts';
import type { RuleTexts } from '../rules/rule.ts';
import type { FlowMessage } from '../rules/variables.ts';
import type { FlowJob, FlowRunner } from '../run/flow-port.ts';
import { decodeMessage } from '../run/queued-message.ts';
import { FlowThreads } from '../thread/flow-threads.ts';
import type { BinaryView } from './binary-view.ts';
import { DeadLetters, type StoredLetter } from './dead-letters.ts';
import { Flow, type FlowReport, type FlowStatus } from './flow.ts';
import { alarmsOf, copyAdvice, type FlowAlarm, flowAlarm } from './flow-alarms.ts';
import type { FlowLog, FlowSample } from './flow-monitor.ts';
import { certificateOf, type FlowHost } from './reader-port.ts';
import { SavedState } from './saved-state.ts';
import { StateTopics } from './state-topics.ts';
import { threadAdvice } from './thread-advice.ts';

export interface FlowsOptions {
  /** A started broker that was given `readers: readersOf(settings)`. All its readers are flows. */
  readonly broker: Broker;
  /** The broker's engine. */
  readonly engine: Engine;
  /** A text that stays the same for the broker's files, and differs for a copy of them. */
  readonly dataId: string;
  readonly log: FlowLog;
  readonly clock?: Clock;
  readonly random?: Random;
  /** The number of worker threads over which the flows are spread. Default: 1. */
  readonly threads?: number | undefined;
  /** Replaces the worker threads. */
  readonly runner?: FlowRunner;
}

/** A dead letter for display. With `payloadBytes`, its payload may have been shortened. */
export type ShownLetter = StoredLetter & BinaryView & { readonly payloadBytes?: number };

/** Viewing runs in the broker's thread, so it decodes fewer values than a flow. */
const viewedValuesMax = 5000;

/** Methods that take the name of a flow throw RangeError if there is no such flow. */
export class Flows {
  readonly #options: FlowsOptions;
  readonly #host: FlowHost;
  readonly #threads: FlowThreads;
  readonly #flows = new Map<string, Flow>();
  readonly #turns = new Serializer();
  /** Includes remotes that have left the configuration, so that `remove` can still reach them. */
  readonly #knownRemotes = new Map<string, RemoteSettings>();
  #settings: FlowsSettings = {};
  #timer: Timer | undefined;
  #isClosed = false;

  /** Loads the state of earlier runs. Nothing flows before {@link apply}. */
  static open(options: FlowsOptions): Promise<Flows> {
    return Flows.openAs(options, state => new Flows(options, state));
  }

  protected static async openAs<T extends Flows>(
    options: FlowsOptions,
    create: (state: SavedState) => T,
  ): Promise<T> {
    const { engine, random = systemRandom, dataId, log } = options;
    const state = await SavedState.open(engine.streams!, random);
    if (state.flows.size === 0 && !state.isOutdated && state.dataId !== dataId) {
      Object.assign(state, { dataId, brokerId: state.newId() });
    }
    const flows = create(state);
    if (flows.isCopy) log('error', 'all flows are paused', { reason: copyAdvice });
    flows.#sample();
    return flows;
  }

  protected constructor(options: FlowsOptions, state: SavedState) {
    const { broker, engine, log, clock = systemClock } = options;
    const stateTopics = new StateTopics(broker);
    this.#options = options;
    this.#threads = new FlowThreads(clock, options.threads ?? 1);
    this.#host = {
      broker,
      clock,
      state,
      log,
      isCurrent: () => engine.isCurrent?.() ?? true,
      onConnection: () => stateTopics.update(this.#settings, this.flowsWithStateTopics()),
    };
  }

  /** The data is not in the files that it was written to. Nothing flows until {@link decide}. */
  get isCopy(): boolean {
    return this.#host.state.dataId !== this.#options.dataId;
  }

  /** Starts, changes and stops flows. `settings` must have passed `checkFlows`. */
  apply(settings: FlowsInUse): Promise<void> {
    return this.#turns.run(async () => {
      const { broker, engine, runner = this.#threads.run } = this.#options;
      const wanted = new Map(this.wantedFlows(settings).map(flow => [flow.name, flow]));
      const flows: Flow[] = [];
      for (const name of new Set([...wanted.keys(), ...broker.readers.names])) {
        const flow = wanted.get(name);
        const reader = await broker.readers.set(
          name,
          flow ? this.readerOf(flow) : { filters: [], bytesMax: Infinity },
        );
        flows.push(
          this.#flows.get(name) ??
            new Flow(
              name,
              this.#host,
              runner,
              reader,
              await DeadLetters.open(engine.streams!, name, reader),
            ),
        );
      }
      for (const flow of flows) await this.#prepareDecoding(flow, wanted.get(flow.name), settings);
      this.#settings = settings;
      for (const entry of Object.entries(settings.remotes ?? {})) this.#knownRemotes.set(...entry);
      this.#flows.clear();
      for (const flow of flows) {
        flow.settings = wanted.get(flow.name) ?? null;
        flow.fault = settings.failedFlows?.find(([{ name }]) => name === flow.name)?.[1] ?? null;
        this.#flows.set(flow.name, flow);
      }
      // On a full disk each flow reports the error and tries again.
      await this.#host.state.save().catch(() => {});
      await this.#assignJobs();
      await this.#deleteUnusedBirths();
    });
  }

  /** Stops all flows; writes in flight get 5 s. Call it before the broker closes. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    await this.#assignJobs();
    await this.#threads.close();
    // This save only spares a site one refill, or a source some repeats, so the stop does not wait for it.
    if (this.#host.state.flows.values().some(one => one.accepted ?? one.unreadSince))
      this.#host.state.save().catch(() => {});
  }

  list(): FlowStatus[] {
    return this.reports().map(({ status }) => {
      const isHeld = this.isCopy && status.state !== 'gone';
      return isHeld ? { ...status, state: 'paused', error: 'the data is a copy' } : status;
    });
  }

  alarms(): FlowAlarm[] {
    const alarms = this.reports().values().flatMap(alarmsOf).toArray();
    if (!this.isCopy) return alarms;
    return [flowAlarm('flow-all-paused', {}), ...alarms];
  }

  samples(name: string): readonly FlowSample[] {
    return this.#get(name).parts.monitor.samples;
  }

  /** A pause lasts across restarts. Resuming also ends the wait for the next attempt. */
  setPaused(name: string, isPaused: boolean): Promise<void> {
    return this.#get(name).setPaused(isPaused);
  }

  /** Discards the waiting messages. Resolves with their count. */
  skip(name: string): Promise<number> {
    return this.#get(name).skip();
  }

  /** Makes a dead letter of the message that the flow is stuck at. Resolves with 1, or 0 if there is none. */
  setAside(name: string): Promise<number> {
    return this.#get(name).setAside();
  }

  /** The newest dead letters first. */
  deadLetters(name: string, limit: number): Promise<readonly ShownLetter[]> {
    return this.#get(name).deadLetters(limit);
  }

  /** Queues the dead letters again, for this flow alone. Resolves with their count. */
  retry(name: string): Promise<number> {
    return this.#get(name).parts.dead.retry();
  }

  clearDeadLetters(name: string): Promise<number> {
    return this.#get(name).parts.dead.clear();
  }

  /** The last message that the flow has read, if it had at most 64 KiB. */
  latestMessage(name: string): FlowMessage | null {
    const { latest } = this.#get(name).parts;
    return latest && decodeMessage(latest.packet, 0, latest.timeMs);
  }

  /** Shows what the flow would make of `message` with `changes` to its rule. Changes nothing. */
  test(name: string, changes: Partial<RuleTexts>, message: FlowMessage): Trial {
    const { settings } = this.#get(name);
    if (settings === null) throw new RangeError(`the flow ${name} has left the configuration`);
    return tryFlow(this.#settings, { ...settings, ...changes }, message);
  }

  /** Like {@link test}, and also for a flow with `decode`. */
  async trial(name: string, changes: Partial<RuleTexts>, message: FlowMessage): Promise<Trial> {
    const { settings } = this.#get(name);
    if (settings?.decode === undefined) return this.test(name, changes, message);
    const flow = { ...settings, ...changes };
    return await tryDecoding(this.#settings, flow, message, this.birthsFor(flow, message));
  }

  /** The births for a trial: those that a flow of this name knows, and the broker's certificates. */
  birthsFor(flow: FlowSettings, { topic: tried }: FlowMessage): BirthSource {
    const [, group, , name] = tried.split('/');
    const settled = { number: 0, timeMs: 0 };
    return {
      births: async () => {
        const stored = await this.#flows.get(flow.name)?.parts.births?.current();
        return {
          events: stored?.events.filter(({ node }) => node === `${group}/${name}`) ?? [],
          settled,
        };
      },
      certificate: topic => certificateOf(this.#host.broker, flow, topic),
    };
  }

  /** A payload as JSON, by the first Protobuf flow that reads its topic; null if that fails. */
  decoded(topic: string, payload: Uint8Array): string | null {
    const flow = this.#flows.values().find(({ protobuf, settings }) => {
      if (protobuf === null || settings === null) return false;
      const { remote, place } = parseEndpoint(settings.from);
      return remote === null && topicMatchesFilter(topic, place);
    });
    const decoded = flow?.protobuf?.decode({ payload, retain: false }, viewedValuesMax);
    return decoded?.result === 'decoded' ? formatJson(decoded.values[0].payload) : null;
  }

  /** Lets copied data flow: as the same broker (`continue`), or with an identity of its own (`new`). */
  decide(decision: 'continue' | 'new'): Promise<void> {
    return this.#turns.run(async () => {
      if (!this.isCopy) throw new RangeError('the data is not a copy; there is nothing to decide');
      const { state } = this.#host;
      state.dataId = this.#options.dataId;
      if (decision === 'new') state.brokerId = state.newId();
      for (const saved of state.flows.values()) {
        saved.epoch = state.newId();
        saved.accepted = undefined;
        if (decision === 'new') saved.source = null;
      }
      await Promise.all([state.save(), this.#assignJobs()]);
    });
  }

  /**
   * Deletes a flow that has left the configuration, with its messages and its session at the remote.
   * @returns a warning if that session could not be ended, else null
   */
  async remove(name: string): Promise<string | null> {
    const { broker, state } = this.#host;
    const source = await this.#turns.run(async () => {
      const flow = this.#get(name);
      if (flow.settings !== null)
        throw new RangeError(`take the flow ${name} out of the configuration and reload first`);
      const saved = state.of(name);
      // The epoch goes first: a new flow of this name counts its messages from 1 again.
      state.flows.delete(name);
      await state.save();
      await flow.parts.dead.clear();
      await broker.readers.remove(name);
      this.#flows.delete(name);
      await this.#deleteUnusedBirths();
      return saved.source;
    });
    return source === null || this.isCopy ? null : this.#endSession(name, source);
  }

  /** Whether this home has loaded a flow. Its reader exists earlier. */
  protected isLoaded(name: string): boolean {
    return this.#flows.has(name);
  }

  /** Whether this home has a reader whose flow it has not loaded yet. */
  protected get isLoading(): boolean {
    return this.#options.broker.readers.names.some(name => !this.isLoaded(name));
  }

  /** The flows that this home runs, or keeps messages for. */
  protected wantedFlows(settings: FlowsInUse): FlowSettings[] {
    return allFlows(settings);
  }

  protected readerOf(flow: FlowSettings): ReaderOptions {
    return readerOf(flow);
  }

  protected flowsWithStateTopics(): Iterable<Flow> {
    return this.#flows.values();
  }

  protected reports(): FlowReport[] {
    return Array.from(this.#flows.values(), flow => {
      const { isDropping, lostAtTarget } = flow.parts.monitor;
      const status = this.#statusOf(flow);
      return { status, isDropping, lostAtTarget, evictedLetters: flow.parts.dead.evicted };
    });
  }

  /** Runs once a second. */
  protected tick(): void {
    this.#threads.sample();
    for (const flow of this.#flows.values()) flow.tick();
  }

  #statusOf(flow: Flow): FlowStatus {
    const status = flow.status();
    const to = status.to && shownToOf(status.to, remoteOf(this.#settings, status.to));
    const sharing = this.#threads.flowsOnSaturatedThread(flow.name);
    if (sharing === 0 || status.state !== 'flowing' || status.behindSeconds < 2)
      return { ...status, to };
    return { ...status, to, advice: threadAdvice(flow.settings!, this.#settings, sharing) };
  }

  async #endSession(name: string, { remote, place }: Endpoint): Promise<string | null> {
    const { state, clock } = this.#host;
    const settings = this.#knownRemotes.get(remote!);
    let config: RemoteConfig | null = null;
    try {
      if (settings === undefined) throw new Error('the remote is no longer configured');
      config = await readRemote(settings);
      const { kind } = parseRemoteUrl(settings.url);
      await kind.removeSource?.(config, place, {
        name,
        brokerId: state.brokerId,
        clock,
        hasSource: this.#isRead(remote),
      });
      return null;
    } catch (error) {
      return `the flow's session at ${remote} remains: ${hideSecret((error as Error).message, config)}`;
    }
  }

  async #prepareDecoding(
    flow: Flow,
    wanted: FlowSettings | undefined,
    { flows = [] }: FlowsInUse,
  ): Promise<void> {
    if (wanted?.decode === 'sparkplug' && flow.parts.births === null) {
      const { BirthLog } = await import('./birth-log.ts');
      const { streams } = this.#options.engine;
      flow.parts.births = await BirthLog.open(streams!, flow.name, flow.parts.reader);
    }
    // A flow that the checks have refused must not read its file.
    if (wanted?.decode !== 'protobuf' || !flows.includes(wanted)) flow.protobuf = null;
    else {
      const { openProtobuf } = await import('../decode/protobuf-decoder.ts');
      // The run reads the files itself, and reports what is wrong with them.
      flow.protobuf = await openProtobuf(wanted.proto!, wanted.type!).catch(() => null);
    }
  }

  /** A flow that reads on without decoding misses births, so the ones that it knew would mislead. */
  async #deleteUnusedBirths(): Promise<void> {
    const streams = this.#options.engine.streams!;
    const isUnused = (flow: Flow | undefined): boolean =>
      flow === undefined || (flow.settings !== null && flow.settings.decode !== 'sparkplug');
    for (const flow of this.#flows.values()) if (isUnused(flow)) flow.parts.births = null;
    for (const name of await streams.names()) {
      if (!name.startsWith('births-') || !isUnused(this.#flows.get(name.slice(7)))) continue;
      await (await streams.open(name, 1024 * 1024)).trim(Number.MAX_SAFE_INTEGER);
    }
  }

  #get(name: string): Flow {
    const flow = this.#flows.get(name);
    if (flow === undefined) throw new RangeError(`there is no flow ${JSON.stringify(name)}`);
    return flow;
  }

  async #assignJobs(): Promise<void> {
    await Promise.all(this.#flows.values().map(flow => flow.assign(this.jobOf(flow))));
  }

  protected jobOf({ settings: flow, fault, protobuf }: Flow): FlowJob | null {
    if (flow === null || fault !== null || this.#isClosed || this.isCopy) return null;
    const settings = this.#settings;
    const source = remoteOf(settings, flow.from) ?? null;
    const target = remoteOf(settings, flow.to) ?? null;
    const hasWayBack =
      source !== null && settings.flows!.some(({ to }) => remoteOf(settings, to) === source);
    const { brokerId } = this.#host.state;
    return {
      flow,
      source,
      target,
      hasWayBack,
      uploads: settings
        .flows!.filter(up => isReadBackBy(up, flow, settings))
        .map(up => ({ name: up.name, filter: parseEndpoint(up.from).place })),
      isReadBack: settings.flows!.some(down => isReadBackBy(flow, down, settings)),
      isTargetRead: target?.clientId !== undefined && this.#isRead(parseEndpoint(flow.to).remote),
      bridgeFilters: {
        source: bridgeFiltersOf(flow.from, settings),
        target: bridgeFiltersOf(flow.to, settings),
      },
      sendsQos2: {
        source: sendsQos2(flow, 'source', settings),
        target: sendsQos2(flow, 'target', settings),
      },
      isOneWay: isOneWay(flow, settings),
      needsNoThread: needsNoThread(flow, settings),
      conflicts: idConflictsOf(flow, settings),
      brokerId,
      siteName: siteNameOf(settings),
      protoDigest: protobuf?.digest,
    };
  }

  /** Whether a flow reads from the remote of this name. */
  #isRead(remote: string | null): boolean {
    return allFlows(this.#settings).some(({ from }) => parseEndpoint(from).remote === remote);
  }

  #sample(): void {
    this.#timer = this.#host.clock.after(1000, () => this.#sample());
    gatherStatus(this, () => this.tick());
  }
}
