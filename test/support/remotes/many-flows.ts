/** A broker in this process with any flows. It accepts clients however busy the machine is. */
import { Flows, type FlowsSettings, localRunner, readersOf } from '@godwit/flows';
import { type Clock, systemClock } from '@godwit/runtime';
import { openEngine } from '@godwit/storage-local';
import type { Fixture } from '@godwit/testkit/fixture';
import { socketBroker } from '../server.ts';
import { watchBroker } from './watch-broker.ts';

/** `texts` and `messages` grow by whatever is published below `back/`. */
export async function startFlows(
  fixture: Fixture,
  settings: FlowsSettings,
  clock: Clock = systemClock,
) {
  const engine = await openEngine(fixture.path('flows'));
  const { broker } = fixture.own(await socketBroker({ engine, readers: readersOf(settings) }));
  const watched = await watchBroker(fixture, broker, 'back/#');
  const options = { broker, engine, dataId: 'a', log: () => {}, runner: localRunner(clock) };
  const flows = fixture.own(await Flows.open(options));
  await flows.apply(settings);
  return { ...watched, flows };
}
