/** The engine keeps the contract of engines on real files. */
import { engineContract } from '@godwit/storage/contract';
import { Fixture } from '@godwit/testkit/fixture';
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
  const fixture = new Fixture();
  const disk = await NodeDisk.open(fixture.folder);
  return subjectOn(disk, new HandClock(), null, () => fixture.close(), limits);
});
