/**
 * The rare paths that a long run must reach, as TigerBeetle's marks do. Each is a function of the
 * product. V8 reports which functions have run, so the product needs no code for this.
 */
import { Session } from 'node:inspector/promises';

/** The end of each path's file name, and the name of its function. */
export const marks: Readonly<Record<string, readonly [file: string, name: string]>> = {
  'a batch waits for a full disk': ['accept-lane.ts', '#handleFullDisk'],
  'an unsynced entry is read from its batch': ['accept-lane.ts', 'viewWritten'],
  'autosave leaves released entries out': ['held-runs.ts', 'runAt'],
  'the cleaner moves live items': ['log-cleaner.ts', '#move'],
  'the cleaner tries a full disk': ['log-cleaner.ts', 'considerWithin'],
  'a full log shortens its file': ['segmented-log.ts', '#shrink'],
  'the storage is short of descriptors': ['disk-failure.ts', 'shortageText'],
  'an entry is read from its file': ['log-reader.ts', '#fetch'],
  'a publisher pauses for the disk': ['unwritten.ts', 'room'],
  'a message is stored late': ['late-messages.ts', '#store'],
  'a retained value is stored late': ['unstored-values.ts', '#current'],
  "a full disk refuses another home's value": ['forwarder.ts', 'retainUnstored'],
  "an ended session's shared messages are passed on": ['durability.ts', '#redeliver'],
  'a job returns to its group': ['group-table.ts', '#requeue'],
  'the last worker of a home leaves its group': ['group-backlog.ts', 'handOver'],
  'a message waits for its right': ['right-wait.ts', 'RightWait'],
  'a share moves to another home': ['share-import.ts', 'ShareImport'],
  'a standby preloads its copy': ['standby-disk.ts', 'promote'],
  "a database's log is trimmed": ['database-logs.ts', '#trim'],
};

/** Starts watching this thread. @returns a function that gives the marks that were reached since */
export async function watchMarks(): Promise<() => Promise<string[]>> {
  const session = new Session();
  session.connect();
  await session.post('Profiler.enable');
  await session.post('Profiler.startPreciseCoverage', { callCount: false, detailed: false });
  return async () => {
    const { result } = await session.post('Profiler.takePreciseCoverage');
    const hasRun = ([file, name]: readonly [string, string]): boolean =>
      result
        .filter(({ url }) => url.endsWith(`/${file}`))
        .flatMap(({ functions }) => functions)
        .some(({ functionName, ranges }) => functionName === name && ranges[0].count > 0);
    return Object.keys(marks).filter(mark => hasRun(marks[mark]));
  };
}
