/** The engine keeps the contract of engines on real files. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { engineContract } from '@godwit/storage/contract';
import { NodeDisk } from '../src/disk/node-disk.ts';
import { subjectOn } from '../src/testing/engine-subject.ts';
import { HandClock } from '../src/testing/hand-clock.ts';

const MIB = 1024 * 1024;
/** So that entries of many megabytes fit, and files are of some size. */
const limits = {
  acceptBytesMax: 20 * MIB,
  entryBytesMax: 10 * MIB,
  willBytesMax: 4 * MIB,
  segmentBytes: 256 * 1024,
};

engineContract('local, on files', async () => {
  const path = await mkdtemp(join(tmpdir(), 'godwit-storage-'));
  const disk = await NodeDisk.open(path);
  return subjectOn(disk, new HandClock(), null, () => rm(path, { recursive: true }), limits);
});
