/** A flow writes every acknowledged reading to a remote that fails now and then, or sets it aside. */
import { ChangingFilter } from '../plant/changing-filter.ts';
import type { Plant } from '../plant/plant.ts';
import type { Feature } from '../world/feature.ts';
import { expectAlarm } from './alarms.ts';

export function flows(plant: Plant): Feature {
  const { world, random } = plant;
  const { remote } = world;
  const filter = new ChangingFilter(plant);
  const running = () => world.first!.server.flows!;
  const setMode = (mode: typeof remote.mode): void => {
    world.trace.add(`the remote is ${mode}`);
    remote.mode = mode;
  };
  remote.refuses = payload => JSON.parse(payload).number % 25 === 7;
  return {
    settings: () => ({ flows: [{ name: 'out', from: filter.text, to: 'other:rows' }] }),
    actions: [
      filter.action,
      [0.03, () => setMode(random.pick(['up', 'up', 'down', 'losesAnswers']))],
    ],
    calm() {
      setMode('up');
      filter.widen();
    },
    async open() {
      const [{ waitingMessages, error }] = running().list();
      const letters = await world.run(running().deadLetters('out', 100_000));
      const payloads = [...remote.written, ...letters.map(({ message }) => message.payload)];
      const got = new Set(payloads.map(payload => plant.readingOf(payload).number));
      if (waitingMessages > 0) return [`stalled: ${waitingMessages} wait for the flow: ${error}`];
      return plant
        .missing(got, 0, filter.southSinceMs, true)
        .map(number => `acknowledged and lost: the flow never wrote reading ${number}`);
    },
    async finish() {
      if (running().list()[0].deadLetters > 0) await expectAlarm(world, /flow out .*dead/);
      await world.run(running().clearDeadLetters('out'));
    },
  };
}
