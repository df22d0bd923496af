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

/** Makes `disk` report the bytes of the pages that each sync writes. */
function countPages(disk: Disk, onSync: (bytes: number) => void): void {
  const open = disk.open.bind(disk);
  disk.open = async (name, create) => {
    const file = await open(name, create);
    const [write, datasync] = [file.write.bind(file), file.datasync.bind(file)];
    const dirty = new Set<number>();
    file.write = (bytes, at) => {
      const last = Math.floor((at + bytes.length - 1) / pageBytes);
      for (let page = Math.floor(at / pageBytes); page <= last; page += 1) dirty.add(page);
      return write(bytes, at);
    };
    file.datasync = () => {
      onSync(dirty.size * pageBytes);
      dirty.clear();
      return datasync();
    };
    return file;
  };
}

async function measure(syncIntervalMs: number): Promise<string> {
  const clock = new VirtualClock();
  const disk = new SimulatedDisk({ random: new SeededRandom(1), clock });
  let [bytes, syncs] = [0, 0];
  countPages(disk, written => {
    bytes += written;
    syncs += 1;
  });
  const start = async (): Promise<Broker> => {
    const engine = new LocalEngine({ clock, data: await DataDirectory.open(disk), syncIntervalMs });
    const started = new Broker({ engine, clock, memoryBytes: () => 0 });
    await started.start();
    return started;
  };
  const [broker] = await Promise.all([start(), clock.advance(1000)]);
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
  console.log(`syncIntervalMs = ${intervalMs}: ${await measure(intervalMs)}`);
}
