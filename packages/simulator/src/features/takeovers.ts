/**
 * Another node of a cluster takes over while the home still runs and has its clients. The old home
 * must acknowledge nothing that the new one loses, and must stop when it notices its successor.
 */
import { PacketType } from '@godwit/protocol';
import type { Plant } from '../plant/plant.ts';
import { PlantClient } from '../plant/plant-client.ts';
import type { Feature } from '../world/feature.ts';

const topic = '$late';
/** Upper bound on the time until a new home serves clients. */
const takeoverMsMax = 30_000;
/** Upper bound on the time in which a replaced home stops, once it reaches the log servers. */
const noticeMsMax = 3000;

export function takeovers({ world, random }: Plant): Feature {
  const [machine] = world.machines;
  const logs = world.logServers!;

  /** Subscribes at the present home. */
  async function subscribe(): Promise<PlantClient> {
    let isSubscribed = false;
    const client = new PlantClient({
      ...{ clientId: 'late-subscriber', isLasting: false, filter: () => topic },
      onSubscribed: () => {
        isSubscribed = true;
      },
    });
    client.connect(world.dial(client.role.clientId)!);
    if (!(await world.clock.advanceUntil(() => isSubscribed, takeoverMsMax)))
      world.fail('stalled: the new home grants no subscription');
    return client;
  }

  async function replaceHome(): Promise<void> {
    if (!machine.isHealthy) return;
    const old = machine.life!;
    const writer = new PlantClient({
      ...{ clientId: 'late-writer', isLasting: false },
      // The old home does not know the topic's subscriber, which comes to the new home.
      onPuback: (_, reasonCode) => {
        if (reasonCode < 0x80) world.fail('acknowledged and lost: a replaced home took a message');
      },
    });
    writer.connect(world.dial(writer.role.clientId, old)!);
    await world.advance(50);
    const fault = random.pick(['none', 'cut', 'cut', 'suspended']);
    world.trace.add(`takeover, the old home's fault: ${fault}`);
    const node = logs.abandon();
    if (fault !== 'none') node.cut(fault === 'suspended');
    if (random.chance(0.3)) world.clock.after(random.int(0, 60), () => node.reconnect());
    machine.abandon();
    machine.boot(false);
    if (await world.clock.advanceUntil(() => machine.isReady, takeoverMsMax)) {
      world.wellSinceMs = world.clock.wallMs();
      const subscriber = await subscribe();
      // No lease can protect an open connection from a clock that stands still.
      if (fault === 'suspended' && old.isReady) {
        writer.cut();
        writer.connect(world.dial(writer.role.clientId, old)!);
      }
      const flags = { qos: 1, retain: false, dup: false, packetId: 1 } as const;
      writer.send({ type: PacketType.publish, topic, payload: Buffer.from('late'), ...flags });
      await world.clock.advance(100);
      subscriber.cut();
    } else world.fail('stalled: no node has taken over');
    node.reconnect();
    if (!(await world.clock.advanceUntil(() => !old.isReady, noticeMsMax)))
      world.fail('a replaced home still runs');
    old.end();
    node.clock.end();
  }

  return {
    actions: [
      [0.015, replaceHome],
      [0.05, () => world.run(logs.follow())],
      [0.01, () => logs.damage()],
    ],
  };
}
