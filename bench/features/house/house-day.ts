/**
 * `npm run bench -- house-day [SYNC_INTERVAL_MS…]`: what the broker writes in a day of a typical
 * house, on virtual time. A disk writes whole pages, so each sync counts the 4 KiB pages that changed.
 */
import { Broker } from '@godwit/broker';
import { DataDirectory, type Disk, LocalEngine } from '@godwit/storage-local';
import { SimulatedDisk } from '@godwit/storage-local/simulated-disk';
import { SeededRandom, VirtualClock } from '@godwit/testkit';

const pageBytes = 4096;
const daySeconds = 86_400;
/** Each sensor retains 120 bytes with QoS 0 once a minute. */
const sensors = 60;
/** A door or a switch retains its state with QoS 1 and `ack = "disk"` this often. */
const eventEverySeconds = 120;

/** The numbers of the pages that a write changes. */
function pagesOf(bytes: Uint8Array, at: number): number[] {
  const first = Math.floor(at / pageBytes);
  return Array.from(
    { length: Math.ceil((at + bytes.length) / pageBytes) - first },
    (_, i) => first + i,
  );
}

/** Makes `disk` report the bytes of the pages that each sync writes. */
function countPages(disk: Disk, onSync: (bytes: number) => void): void {
  const [open, openSyncing] = [disk.open.bind(disk), disk.openSyncing!.bind(disk)];
  disk.open = async (name, create) => {
    const file = await open(name, create);
    const [write, datasync] = [file.write.bind(file), file.datasync.bind(file)];
    const dirty = new Set<number>();
    file.write = (bytes, at) => {
      for (const page of pagesOf(bytes, at)) dirty.add(page);
      return write(bytes, at);
    };
    file.datasync = () => {
      onSync(dirty.size * pageBytes);
      dirty.clear();
      return datasync();
    };
    return file;
  };
  disk.openSyncing = async name => {
    const file = (await openSyncing(name))!;
    const write = file.write.bind(file);
    file.write = (bytes, at) => {
      onSync(pagesOf(bytes, at).length * pageBytes);
      return write(bytes, at);
    };
    return file;
  };
}

async function measure(syncIntervalMs: number, hasStream: boolean): Promise<string> {
  const clock = new VirtualClock();
  const disk = new SimulatedDisk({ random: new SeededRandom(1), clock });
  const streams = hasStream ? [{ name: 'all', filter: '#' }] : [];
  let [bytes, syncs] = [0, 0];
  countPages(disk, written => {
    bytes += written;
    syncs += 1;
  });
  const start = async (): Promise<Broker> => {
    const engine = new LocalEngine({ clock, data: await DataDirectory.open(disk), syncIntervalMs });
    const started = new Broker({ engine, clock, streams, memoryBytes: () => 0 });
    await started.start();
    return started;
  };
  const [broker] = await Promise.all([start(), clock.advance(1000)]);
  // The spare segments are filled in the background.
  await clock.advance(10_000);
  const startBytes = bytes;
  [bytes, syncs] = [0, 0];
  const payload = Buffer.alloc(120, 'x');
  for (let second = 0; second < daySeconds; second += 1) {
    broker.publish(`house/sensor-${second % sensors}/state`, payload, { retain: true });
    if (second % eventEverySeconds === 0)
      void broker.publishDurably([{ topic: 'house/door', payload, qos: 1, retain: true }]);
    await clock.advance(1000);
  }
  const megabytes = (count: number): string => `${Math.round(count / 1e6)} MB`;
  return `${syncs} syncs and ${megabytes(bytes)} a day, and ${megabytes(startBytes)} at the start`;
}

const given = process.argv.slice(2).map(Number);
for (const intervalMs of given.length > 0 ? given : [0, 5_000, 60_000]) {
  console.log(`syncIntervalMs = ${intervalMs}: ${await measure(intervalMs, false)}`);
  console.log(`  with a stream of all topics: ${await measure(intervalMs, true)}`);
}
