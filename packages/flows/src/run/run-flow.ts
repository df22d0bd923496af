/**
 * Runs one flow. Its source, if it is a remote, fills the flow's queue in the broker. Its target
 * drains that queue through the rule. The two ends connect, fail and recover on their own.
 */

import type { QoS } from '@godwit/protocol';
import type { RemoteKind, Source, SourceRecord, Target } from '@godwit/remotes';
import {
  parseRemoteUrl,
  type RemoteSettings,
  SharedCredentials,
  startsAtLatest,
} from '@godwit/remotes';
import { type Clock, sleep } from '@godwit/runtime';
import { Pace } from '@godwit/runtime/internal';
import { defaultBytesMax, type FlowSettings } from '../config/settings.ts';
import { openDecoder } from '../decode/open-decoder.ts';
import type { Rebirths } from '../decode/rebirths.ts';
import { parseEndpoint } from '../rules/endpoint.ts';
import { Rule } from '../rules/rule.ts';
import { Throttle } from '../rules/throttle.ts';
import { type Batch, BatchBuilder, type OutputBounds, type RuleParts } from './batch-builder.ts';
import { BatchWriter } from './batch-writer.ts';
import { Evidence } from './evidence.ts';
import type { FlowPort, FlowRunner } from './flow-port.ts';
import { openFromLatest } from './from-latest.ts';
import { keepConnected, type RemoteAttempt, type Run, Stuck } from './keep-connected.ts';
import { localTarget, roomRetryMs } from './local-target.ts';
import { LoopMarks } from './loop-marks.ts';
import { NextBatch } from './next-batch.ts';
import { Overwrites } from './overwrites.ts';
import { queueHeld } from './queue-held.ts';
import { type TimedBatch, toQueued } from './queued-message.ts';
import { RemoteReturns } from './remote-returns.ts';
import { SourceLoss } from './source-loss.ts';

const batchMessagesMax = 1000;
const batchBytesMax = 1024 * 1024;
/** Upper bounds on the records that a rule makes for one batch. */
const [batchRecordsMax, batchRecordBytesMax] = [10_000, 16 * 1024 * 1024];
/** Decoded records take many times the bytes of their messages, so such a flow reads that much less. */
const decodedGrowth = 16;
/** A flow that is held reads up to this many batches as one, to find a message that succeeds. */
const lookAheadBatchesMax = 16;
/** A flow with a smaller queue keeps no pace, because a pause could make that queue overflow. */
const pacedQueueBytesMin = 64 * 1024 * 1024;

/** Returns a runner for the current thread. @param kindOf replaces the kinds of remote in tests */
export function localRunner(
  clock: Clock,
  kindOf: (remote: RemoteSettings) => RemoteKind = ({ url }) => parseRemoteUrl(url).kind,
): FlowRunner {
  const [credentials, returns] = [new SharedCredentials(), new RemoteReturns()];
  return async (job, port, stop) => {
    const run = { job, port, clock, stop, credentials, returns };
    await Promise.all([
      runTarget(run, job.target && kindOf(job.target)),
      job.source && runSource(run, kindOf(job.source)),
    ]);
  };
}

/** The parts of a flow's target that outlive its connections. */
interface TargetParts extends RuleParts {
  readonly evidence: Evidence;
  readonly rebirths: Rebirths | null;
}

async function runTarget(run: Run, kind: RemoteKind | null): Promise<void> {
  const { job, port, clock } = run;
  const rule = new Rule(job.flow, kind);
  const throttle = new Throttle(job.flow);
  const { flow } = job;
  const rebirths = flow.rebirth
    ? new (await import('../decode/rebirths.ts')).Rebirths(clock, port)
    : null;
  const marks = new LoopMarks(job);
  const [evidence, takesTurns] = [new Evidence(), job.needsNoThread];
  const overwrites = job.uploads?.length ? new Overwrites(clock) : undefined;
  const parts = { flow, rule, throttle, marks, overwrites, evidence, rebirths, clock, takesTurns };
  // An MQTT broker would end the source's connection for a second one with its client identifier.
  const sharesBroker = rule.isTopic && job.source !== null && job.source.url === job.target?.url;
  const name = sharesBroker ? `${job.flow.name}__out` : job.flow.name;
  let isHeld = false;
  const draining = keepConnected<Target>(run, {
    role: 'target',
    open: async (remote, context) =>
      kind === null
        ? localTarget(port, clock)
        : await kind.openTarget!(remote!, rule.shape, {
            ...context,
            name,
            options: job.flow,
            hasSource: job.isTargetRead,
            isReadBack: job.isReadBack,
            locate: (id, isLive) => port.locate(id, isLive),
            onAccepted: (id, retainedNumber) => port.noteAccepted(id, retainedNumber),
            onReconnected: () => void port.queueRetained(),
          }),
    serve: (target, attempt) =>
      drain(target, attempt, port, parts, isHeld).catch(error => {
        isHeld = error instanceof Stuck && error.why !== 'outage';
        throw error;
      }),
  });
  await Promise.all([draining, throttle.holds && queueHeld(run, throttle)]);
}

async function drain(
  target: Target,
  attempt: RemoteAttempt,
  port: FlowPort,
  parts: TargetParts,
  looksAhead: boolean,
): Promise<void> {
  const { signal } = attempt;
  const stored = await target.position?.();
  signal.throwIfAborted();
  const start = await port.rewind(stored);
  const decoder = await openDecoder(parts.flow, port);
  signal.throwIfAborted();
  if (parts.flow.sendRetained) await port.queueRetained();
  if (start.isIdle) attempt.up(false);
  if (start.isIdle) await parts.rebirths?.ask(decoder!, new Map(), 0);
  parts.throttle.rollBack();
  const builder = new BatchBuilder(parts, start, stored, decoder);
  const growth = decoder === null ? 1 : decodedGrowth;
  let [isBehind, wasReadFull, readCount] = [false, false, 0];
  const build = async (readUpTo = 0): Promise<Batch | null> => {
    let read: TimedBatch[] = [];
    if (!builder.hasMore) {
      // A transaction takes several round trips, which only a large batch makes up for.
      const fillsLine = attempt.line.isSlow && stored !== undefined;
      read = await readFor(target, port, fillsLine ? Infinity : readUpTo, growth);
      if (read.length === 0 || signal.aborted) return null;
      const [{ ends, bytes }] = read;
      readCount = ends.length;
      wasReadFull = ends.length === batchMessagesMax || bytes.length > batchBytesMax / growth / 2;
    }
    const batch = await builder.build(read, outputBounds(target, attempt, readUpTo > 0));
    isBehind = wasReadFull || builder.hasMore;
    const unborn = decoder?.endBatch?.();
    if (unborn && !isBehind) await parts.rebirths?.ask(decoder!, unborn, builder.steadyNowMs);
    return batch;
  };
  const { histories, connection } = start;
  const next = new NextBatch(build);
  const writer = new BatchWriter(
    { ...parts, target, port, attempt, histories, decoder, connection, next },
    stored ?? null,
  );
  let batch = await build(looksAhead ? start.lastNumber : 0);
  if (start.isResumed) parts.evidence.excuse(Math.min(start.lastNumber, batch?.upTo.number ?? 0));
  const pace = paceOf(target, parts.flow);
  while (batch !== null && !signal.aborted) {
    pace?.begin(parts.clock.monotonicMs(), readCount - 1);
    const mayPause = !isBehind;
    const writing = writer.write(batch, builder.isStored(batch.upTo));
    const written = attempt.finish(writing).then(() => attempt.up(true));
    // A flow that is behind prepares its next batch during the write. Any other flow lets the next
    // batch grow until the write has ended.
    // On a slow line, the size of the next batch depends on how long this write takes.
    if (isBehind && target.batch === undefined && attempt.line.batchBytes >= batchBytesMax)
      void next.peek();
    await written;
    parts.overwrites?.published(batch.upTo.number);
    const pauseMs = mayPause ? pace?.delayMs(parts.clock.monotonicMs()) : 0;
    if (pauseMs) await sleep(parts.clock, pauseMs, signal);
    signal.throwIfAborted();
    batch = await next.peek();
    next.take();
  }
}

/** The pace of a flow's writes; null if each write begins as soon as it can. */
function paceOf({ paceMs }: Target, { bytesMax = defaultBytesMax }: FlowSettings): Pace | null {
  return paceMs === undefined || bytesMax < pacedQueueBytesMin ? null : new Pace(paceMs);
}

function outputBounds(
  { batch }: Target,
  { line }: RemoteAttempt,
  looksAhead: boolean,
): OutputBounds {
  if (batch !== undefined) return { recordsMax: batch.messagesMax, bytesMax: batch.bytesMax };
  const batches = looksAhead ? lookAheadBatchesMax : 1;
  return {
    recordsMax: batches * batchRecordsMax,
    bytesMax: batches * batchRecordBytesMax,
    lineBytesMax: looksAhead ? Infinity : line.batchBytes,
  };
}

/** @param readUpTo further batches are read until this message or the newest is among them */
async function readFor(
  { batch }: Target,
  port: FlowPort,
  readUpTo: number,
  growth: number,
): Promise<TimedBatch[]> {
  if (batch !== undefined) return port.collect({ ...batch, bytesMax: batch.bytesMax / growth });
  const batches: TimedBatch[] = [];
  for (;;) {
    const read = await port.read(batchMessagesMax, batchBytesMax / growth);
    if (read === null) return [];
    batches.push(read);
    const isLast = read.hasMore === false || read.numbers.at(-1)! >= readUpTo;
    if (isLast || batches.length === lookAheadBatchesMax) return batches;
  }
}

async function runSource(run: Run, kind: RemoteKind): Promise<void> {
  const { job, port } = run;
  const { place } = parseEndpoint(job.flow.from);
  const loss = new SourceLoss(run);
  loss.begin();
  await keepConnected<Source>(run, {
    role: 'source',
    open(remote, context) {
      const open = async (unreadSinceMs?: number): Promise<Source> =>
        kind.openSource!(remote!, place, {
          ...context,
          unreadSinceMs,
          qos: job.flow.qos as QoS | undefined,
          skipsMissed: job.target === null && job.flow.whenOffline === 'skip',
          state: {
            values: () => port.localValues(),
            backlogs: () => port.backlogs(),
            ownWrites: () => port.ownWrites(),
            offer: topics => port.offerOwnWrites(topics),
          },
          previousPlace: await port.previousPlace(),
          isFirstRead: await port.isFirstRead(),
        });
      return startsAtLatest(remote!) ? openFromLatest(run, remote!, open) : open();
    },
    async serve(source, { signal, up, finish }) {
      up(false);
      signal.addEventListener('abort', () => loss.begin());
      await loss.end();
      while (!signal.aborted) {
        const records = await source.read();
        if (records === null) return;
        await finish(enqueue(records, run, signal).then(() => source.done(records)));
        up(true);
      }
    },
  });
  await loss.end();
}

/** Resolves when all records are in the flow's queue, and as durable as the flow promises. */
async function enqueue(
  records: readonly SourceRecord[],
  { port, clock }: Run,
  signal: AbortSignal,
): Promise<void> {
  const messages = records.map(record =>
    toQueued({ ...record, qos: record.qos ?? 1 }, record.isState ? 'state' : 0),
  );
  for (let next = 0; next < messages.length;) {
    signal.throwIfAborted();
    const count = await port.add(messages.slice(next, next + batchMessagesMax));
    if (count === 0) await sleep(clock, roomRetryMs, signal);
    next += count;
  }
}
