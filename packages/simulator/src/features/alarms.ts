/** An alarm names each problem while it lasts, and ends afterwards. */
import type { Feature } from '../world/feature.ts';
import type { World } from '../world/world.ts';

/** An alarm for a limit that was hit lasts a minute. */
const lastsMs = 65_000;

function textsOf(world: World): string[] {
  return world.first!.alarms.map(({ message }) => message);
}

/** Fails the run unless an alarm matches. With several homes, alarms are collected once a second. */
export async function expectAlarm(world: World, expected: RegExp): Promise<void> {
  if (!world.switches.has('alarms')) return;
  const isRaised = (): boolean => textsOf(world).some(text => expected.test(text));
  if (!(await world.clock.advanceUntil(isRaised, 5000)))
    world.fail(`no alarm: expected ${expected}`);
}

export function alarms({ world }: { readonly world: World }): Feature {
  return {
    async finish() {
      // The other features have ended their workers, and may have published since.
      const { queues } = world.first!.server.broker;
      for (const { name, workers } of queues.list())
        if (workers === 0) await world.run(queues.purge(name));
      await world.clock.advanceUntil(() => textsOf(world).length === 0, lastsMs);
      for (const text of textsOf(world)) world.fail(`an alarm does not end: ${text}`);
    },
  };
}
