/**
 * The memory and the start of a broker whose devices are away, beside Mosquitto. Each device has a
 * session, three subscriptions, a retained state and one waiting notice. A notice goes to 200
 * devices, because Mosquitto searches all subscribers of a filter when it adds one.
 */
import { setTimeout } from 'node:timers/promises';
import { processUsage } from '@godwit/bench';
import { startMosquitto } from '@godwit/testkit/mosquitto';
import { deviceFilters, deviceName } from '../../../test/support/sleeping-fleet.ts';
import type { RunningBroker } from '../broker-process.ts';
import { pinned, serverCore } from '../pinning.ts';
import { median, shortNumber, table } from '../report.ts';
import { Device, visitAll } from './device.ts';
import { FleetBroker } from './fleet-broker.ts';

const starts = 3;
const districtSize = 200;
/** The time that a broker gets to return the memory of its start to the system. */
const settleMs = 15_000;
const notice = Buffer.from('notice');

async function visit(
  { port }: RunningBroker,
  name: string,
  act: (device: Device) => Promise<void>,
): Promise<void> {
  const device = new Device(port, name);
  await device.connect();
  await act(device);
  await device.leave();
}

/** @returns the bytes for each device, and the processor seconds of a start */
async function measure(devices: number, start: () => Promise<RunningBroker>): Promise<number[]> {
  const first = await start();
  const emptyBytes = processUsage(first.pid).rssBytes;
  await visitAll(0, devices, 50, index => {
    const name = deviceName(index);
    const filters = deviceFilters(name).with(-1, `districts/${Math.floor(index / districtSize)}`);
    return visit(first, name, device => device.enrol(filters));
  });
  await visit(first, 'backend', backend =>
    visitAll(0, devices / districtSize, 1, index => backend.publish(`districts/${index}`, notice)),
  );
  await first.stop();
  const [bytes, seconds]: number[][] = [[], []];
  for (let round = 0; round < starts; round += 1) {
    const broker = await start();
    await visit(broker, deviceName(round), device => device.receive(notice));
    seconds.push(processUsage(broker.pid).cpuUs / 1e6);
    await setTimeout(settleMs);
    bytes.push((processUsage(broker.pid).rssBytes - emptyBytes) / devices);
    await broker.stop();
  }
  return [median(bytes), median(seconds)];
}

export async function printBesideMosquitto(command: string, devices: number): Promise<void> {
  await using godwit = new FleetBroker(command, []);
  const ours = await measure(devices, () => godwit.start().then(() => godwit));
  const settings = [
    'user root',
    'set_tcp_nodelay true',
    'persistence true',
    `persistence_location ${godwit.folder}/`,
  ];
  const theirs = await measure(devices, () =>
    startMosquitto({ settings, under: pinned(serverCore, []) }),
  );
  table(
    [`${shortNumber(devices)} devices`, 'Bytes for each', 'Start, processor seconds'],
    [
      ['Godwit', ...ours.map(shortNumber)],
      ['Mosquitto', ...theirs.map(shortNumber)],
      ['Ratio', ...ours.map((value, at) => (value / theirs[at]).toFixed(2))],
    ],
    true,
  );
}
