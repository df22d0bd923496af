/** Runs the files of one stage: each of its processes takes the next file when it is free. */
import { mkdtempSync, rmSync, statfsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { systemClock } from '@godwit/runtime';
import type { Report } from './report.ts';
import { mayFollowOthers, type Stage } from './stages.ts';
import { TestProcess } from './test-process.ts';

/** A folder that Linux keeps in memory. */
const memoryFolder = '/dev/shm';
/** Free space needed in the memory folder; test servers preallocate files of 64 MiB. */
const roomBytesMin = 4 * 1024 ** 3;

function hasRoomInMemory(): boolean {
  try {
    const { bavail, bsize } = statfsSync(memoryFolder);
    return bavail * bsize >= roomBytesMin;
  } catch {
    return false;
  }
}

/** The unit tests keep their files in memory if they can, because a disk is slower. */
function temporaryFolder(stage: Stage): string {
  if (stage.name !== 'unit' || !hasRoomInMemory()) return tmpdir();
  const folder = mkdtempSync(join(memoryFolder, 'godwit-'));
  process.on('exit', () => rmSync(folder, { recursive: true, force: true, maxRetries: 5 }));
  return folder;
}

export async function runStage(
  stage: Stage,
  files: readonly string[],
  report: Report,
): Promise<void> {
  const waiting = [...files];
  const options = { ...stage, clock: systemClock, env: { TMPDIR: temporaryFolder(stage) } };
  const work = async (): Promise<void> => {
    while (waiting.length > 0) {
      await using tests = new TestProcess(options);
      do {
        const file = waiting.shift()!;
        await report.follow(file, onEvent => tests.run(file, onEvent));
      } while (!tests.isStopped && waiting.length > 0 && mayFollowOthers(stage, waiting[0]));
    }
  };
  await Promise.all(Array.from({ length: stage.processes }, work));
}
