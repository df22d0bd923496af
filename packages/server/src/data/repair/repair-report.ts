/** Words what a repair has lost and recovered, by comparing the damage with what it has saved. */
import { dirname, join } from 'node:path';
import type { Salvage } from '@godwit/broker';
import type { Damage, DataProblem } from '@godwit/storage-local';
import { setAsideText } from '../set-aside-losses.ts';
import type { SavedBacklogs } from './saved-backlogs.ts';

export interface RepairReport {
  /**
   * The number of saved records, by kind. `message` counts the messages that wait for clients or
   * for another home, and `backlog` those of streams, queues and flows.
   */
  readonly saved: Record<string, number>;
  readonly lost: string[];
  /** The damaged places whose messages the accept log still had, or nobody needs any more. */
  recovered?: string[];
  /** The file and byte offset of each record in which the repair corrected a flipped bit. */
  corrected?: string[];
  /** The number of lost bans, users and settings that another home still had, by table. */
  restored?: Record<string, number>;
}

export interface RepairedHome {
  /** The home's folder, relative to the data directory. */
  readonly folder: string;
  readonly losses: readonly DataProblem[];
  /** The losses that the `*.damaged` files of the whole data directory record. */
  readonly setAside: readonly Damage[];
  readonly salvage: Required<Salvage>;
  readonly backlogs: SavedBacklogs;
}

/** Adds one home's losses, and the number of its saved backlog messages, to the report. */
export function reportHome(report: RepairReport, home: RepairedHome): void {
  const { folder, losses, salvage, backlogs } = home;
  const { total } = backlogs;
  if (total > 0) report.saved.backlog = (report.saved.backlog ?? 0) + total;
  for (const damage of home.setAside)
    if (dirname(damage.file) === join(folder)) reportSetAside(report, home, damage);
  for (const loss of losses) if (!loss.gap?.isSetAside) reportLoss(report, home, loss);
  if (salvage.orphans > 0)
    report.lost.push(`${salvage.orphans} queued messages, whose sessions are lost or had ended`);
}

function reportLoss(
  report: RepairReport,
  { folder, salvage, backlogs }: RepairedHome,
  { file, offset, what, table, gap, count = 0 }: DataProblem,
): void {
  const place = `${join(folder, file)}, byte ${offset}`;
  const addLost = (lost: number, noun: string): void => {
    if (lost > 0) report.lost.push(`${place}: ${counted(lost, noun)}`);
  };
  const { saved, done } = gap ? backlogs.count(gap.log, gap.first, count) : { saved: 0, done: 0 };
  // The table of sessions includes those that the broker keeps for itself.
  if (table === 'sessions') addLost(count - salvage.readers, 'session');
  else if (table === 'retained') addLost(count - salvage.retained, 'retained message');
  else if (saved + done === 0) report.lost.push(`${place}: ${what}`);
  else {
    addRecovered(report, place, saved, done);
    addLost(count - saved - done, 'message');
  }
}

/** A reader that passes a set-aside part marks its messages as done, so those still count as lost. */
function reportSetAside(
  report: RepairReport,
  { folder, losses, backlogs }: RepairedHome,
  damage: Damage,
): void {
  let total = 0;
  let saved = 0;
  for (const { file, gap, count = 0 } of losses) {
    if (!gap?.isSetAside || join(folder, file) !== damage.file) continue;
    total += count;
    saved += backlogs.count(gap.log, gap.first, count).saved;
  }
  if (saved > 0) addRecovered(report, damage.file, saved, 0);
  const count = saved > 0 ? total - saved : damage.count;
  if (count > 0) report.lost.push(setAsideText({ file: damage.file, count }));
}

function addRecovered(report: RepairReport, place: string, saved: number, done: number): void {
  const parts = [
    saved > 0 && `${counted(saved, 'message')} taken from the accept log`,
    done > 0 && `${counted(done, 'message')} already delivered or deleted`,
  ];
  report.recovered ??= [];
  report.recovered.push(`${place}: ${parts.filter(Boolean).join(', ')}`);
}

function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}
