/** The roles of a node in turn: it joins, keeps its copy as a door, takes over, and is a door again. */
import { EngineError } from '@godwit/storage';
import {
  type DiskCopy,
  HomeLease,
  isLocked,
  pause,
  StaleCopyError,
} from '@godwit/storage-local/replicated';
import { HomeTerm } from './home-term.ts';
import { checkIdentity, joinCluster, lostLogsAlarm } from './join-cluster.ts';
import { ClusterRefusal } from './node-context.ts';
import type { NodeParts } from './node-parts.ts';
import type { NodeReport } from './peers.ts';

const stepMs = 100;
/** A node that is draining, has a wrong clock or failed its last term lets the others go first. */
const holdBackMs = 3_000;
/** After a planned stop, the node that started last has this head start. */
const headStartMs = 1_500;
const copyRetryMs = 5_000;
const copyAlarmMs = 15_000;
const adoptingAlarm =
  '"godwit cluster adopt" has not finished; if it was interrupted, run it again with --replace';

export class Succession {
  role: NodeReport['role'] = 'starting';
  /** Null unless this node is the home. */
  term: HomeTerm | null = null;
  readonly #parts: NodeParts;
  readonly #startedAtMs: number;
  #copiedMs = 0;
  #dueSinceMs: number | null = null;
  #hasFailed = false;

  constructor(parts: NodeParts) {
    this.#parts = parts;
    this.#startedAtMs = parts.clock.wallMs();
  }

  get canTakeOver(): boolean {
    return this.role === 'door' && this.#parts.folder.isComplete && !this.#isCopyLate;
  }

  /** Runs until the node stops. Rejects when the node must not be part of the cluster. */
  async run(): Promise<void> {
    const { clock, stopping } = this.#parts;
    await joinCluster(this.#parts);
    this.role = 'door';
    this.#copiedMs = clock.monotonicMs();
    while (!stopping.aborted) {
      const copy = await this.#follow();
      if (copy !== null && !stopping.aborted) await this.#takeOverIfDue(copy);
      await pause(clock, stepMs, stopping);
    }
  }

  get candidateSinceMs(): number | undefined {
    return this.canTakeOver && !this.#holdsBack ? this.#startedAtMs : undefined;
  }

  get #holdsBack(): boolean {
    return this.#hasFailed || this.#parts.peers.isOutvoted || this.#parts.door.isDraining;
  }

  get #isCopyLate(): boolean {
    return this.#parts.clock.monotonicMs() - this.#copiedMs > copyAlarmMs;
  }

  /** Returns the copy if it is up to date. */
  async #follow(): Promise<DiskCopy | null> {
    const { watch, folder, alarms, clock, stopping } = this.#parts;
    const home = watch.seen?.record;
    if (home === undefined || home.phase === 'adopting') {
      alarms.set('data', home === undefined ? lostLogsAlarm : adoptingAlarm);
      return null;
    }
    alarms.set('data', null);
    checkIdentity(this.#parts, home);
    try {
      const copy = await folder.catchUp(home);
      this.#copiedMs = clock.monotonicMs();
      alarms.set('copy', null);
      return copy;
    } catch (error) {
      const { message } = error as Error;
      const code = error instanceof EngineError ? error.code : undefined;
      if (code === 'version') throw new ClusterRefusal(message);
      if (stopping.aborted) return null;
      const isPassing = code === 'io' || error instanceof StaleCopyError;
      if (code !== 'io') folder.restart();
      if (error instanceof StaleCopyError)
        this.#parts.log.info('rebuilding the copy', { reason: message });
      if (!isPassing || this.#isCopyLate) alarms.set('copy', `cannot update the copy: ${message}`);
      if (!isPassing) await pause(clock, copyRetryMs, stopping);
      return null;
    }
  }

  async #takeOverIfDue(copy: DiskCopy): Promise<void> {
    const { watch, clock, peers, logs, cluster, log, door, alarms } = this.#parts;
    const { seen, takeoverReason: reason } = watch;
    if (door.route !== null) this.#hasFailed = false;
    if (!seen || reason === null) {
      this.#dueSinceMs = null;
      return;
    }
    this.#dueSinceMs ??= clock.monotonicMs();
    // In a rolling restart, a node that has had its turn will not hand over again.
    const hasYounger = peers.reports.some(peer => (peer.candidateSinceMs ?? 0) > this.#startedAtMs);
    const yieldMs = reason === 'no home' && hasYounger ? headStartMs : 0;
    const waitMs = this.#holdsBack ? holdBackMs : yieldMs;
    if (clock.monotonicMs() - this.#dueSinceMs < waitMs) return;
    const { node, link } = cluster;
    // If this fails, another node was first or the quorum is gone; the watch will show which.
    const lease = await HomeLease.claim(logs.home, clock, seen, { node, link }).catch(() => null);
    if (lease === null) return;
    this.#dueSinceMs = null;
    log.info('taking over', { reason, previous: seen.record.node || undefined });
    alarms.set('term', null);
    await this.#serve(lease, copy, reason === 'home is isolated');
  }

  async #serve(lease: HomeLease, copy: DiskCopy, isRescue: boolean): Promise<void> {
    const parts = this.#parts;
    const { log, counters, folder, alarms, clock } = parts;
    const term = new HomeTerm(parts, lease);
    counters.clusterTakeovers += 1;
    this.term = term;
    this.role = 'home';
    try {
      await term.run(copy, isRescue);
    } catch (error) {
      const { message } = error as Error;
      counters.clusterHomeFailures += 1;
      this.#hasFailed = !isLocked(error);
      log.warn('this node is no longer the home and has stopped writing', { reason: message });
      // A fault of the node itself, such as a missing file, would spoil its next takeover too.
      if (error !== lease.error) alarms.set('term', `its last term as the home failed: ${message}`);
    }
    parts.source = term.server?.loaded ?? parts.source;
    this.term = null;
    this.role = 'door';
    this.#copiedMs = clock.monotonicMs();
    // The files may hold writes that never reached the logs.
    folder.restart();
    folder.updatedAtMs = clock.wallMs();
  }
}
