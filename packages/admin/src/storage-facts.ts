/** What the server knows about its data directory and its backups, and the alarms that follow. */
import type { Alarm } from './alarms/alarm.ts';
import { brokerAlarm } from './alarms/broker-alarm.ts';

/** Whether a second broker stands by on the database. `gone`: this broker has had a partner, and has none now. */
export type StandbyState = 'present' | 'gone' | 'none';

export interface StorageFacts {
  /** The data directory. */
  readonly folder: string;
  /** The command line that repairs the data directory. */
  readonly repairCommand: string;
  /** How full the disk is; undefined while it has enough room. */
  readonly almostFullPercent?: number | undefined;
  /** The files that had damaged parts set aside, and the messages lost from each. */
  readonly damage: readonly { readonly file: string; readonly count: number }[];
  /** The problems of the database of `storage.url` as sentences, and its standby. */
  readonly database?:
    | {
        readonly error: string | undefined;
        readonly loss: string | undefined;
        readonly standby?: StandbyState;
      }
    | undefined;
  readonly backup?:
    | {
        readonly folder: string;
        /** Why the last attempt has failed. */
        readonly error: string | undefined;
        /** The last attempt has met damage that the broker cannot set aside. */
        readonly isDataDamaged?: boolean;
        /** The earlier backups are `missing`, or the folder has only `foreign` backups, of other data. */
        readonly mismatch?: 'missing' | 'foreign';
        /** When the last verified backup began; 0 if none was found, and undefined until the folder has been read. */
        readonly verifiedAtMs?: number | undefined;
        /** The files of the installation that the last backup lacks, each with the reason. */
        readonly leftOut?: readonly string[];
        /** When an overdue backup was due, in ISO 8601. */
        readonly overdueSince: string | undefined;
      }
    | undefined;
}

export function storageAlarms({
  folder,
  repairCommand: command,
  almostFullPercent: percent,
  damage,
  database,
  backup,
}: StorageFacts): Alarm[] {
  const alarms = damage.map(facts => brokerAlarm('damage-set-aside', { ...facts, command }));
  if (percent !== undefined)
    alarms.push(brokerAlarm('disk-almost-full', { file: folder, percent }));
  if (database?.error)
    alarms.push(brokerAlarm('storage-database-failed', { error: database.error }));
  if (database?.loss)
    alarms.push(brokerAlarm('storage-database-lost-data', { description: database.loss }));
  if (database?.standby === 'gone') alarms.push(brokerAlarm('storage-standby-gone', {}));
  return backup === undefined ? alarms : [...alarms, ...backupAlarms(backup, command)];
}

/** @param command the command line that repairs the data directory */
export function backupAlarms(
  backup: NonNullable<StorageFacts['backup']>,
  command: string,
): Alarm[] {
  const alarms: Alarm[] = [];
  const { folder: file, error, overdueSince: time, mismatch: state } = backup;
  const facts = backup.isDataDamaged
    ? { file, state: 'damaged', command }
    : { file, ...(state && { state }) };
  if (error !== undefined) alarms.push(brokerAlarm('backup-failed', { ...facts, error }));
  else if (backup.leftOut !== undefined) {
    const lack = `it has the data, but lacks ${backup.leftOut.slice(0, 5).join(', ')}`;
    alarms.push(brokerAlarm('backup-failed', { file, state: 'incomplete', error: lack }));
  }
  if (time !== undefined) alarms.push(brokerAlarm('backup-overdue', { ...facts, time }));
  return alarms;
}
