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
  const hasParts = world.switches.has('every-home');
  let everyHome = true;
  const toggle = (): void => {
    everyHome = !everyHome;
    world.trace.add(`everyHome is ${everyHome}`);
    world.reconfigure();
  };
  // A dead letter would keep its home from leaving until an operator has dealt with it.
  remote.refuses = payload => !hasParts && JSON.parse(payload).number % 25 === 7;
  const modes: (typeof remote.mode)[] = ['up', hasParts ? 'down' : 'up', 'down', 'losesAnswers'];
  return {
    settings: () => ({
      flows: [{ name: 'out', from: filter.text, to: 'other:rows', ...(hasParts && { everyHome }) }],
      // The scripted remote takes the place of this one, whose kind only has to allow parts.
      ...(hasParts && { remotes: { other: { url: 'nats://127.0.0.1' } } }),
    }),
    actions: [
      filter.action,
      [0.03, () => setMode(random.pick(modes))],
      ...(hasParts ? [[0.005, toggle] as const] : []),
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
      if (running().list()[0].deadLetters > 0) await expectAlarm(world, /flow "out" .*dead/);
      await world.run(running().clearDeadLetters('out'));
    },
  };
}
