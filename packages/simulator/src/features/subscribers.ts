/** A stored session and a shared group get every reading that is acknowledged while they subscribe. */
import { everywhere, type Plant } from '../plant/plant.ts';
import type { Feature } from '../world/feature.ts';

export function subscribers(plant: Plant): Feature {
  const checks = [
    consumer(plant, ['subscriber'], everywhere),
    consumer(plant, ['subscriber-a', 'subscriber-b'], `$share/plant/${everywhere}`),
  ];
  return { open: () => checks.flatMap(check => check()) };
}

/** Adds clients that together get all readings. @returns the check of their promise */
function consumer(plant: Plant, clientIds: readonly string[], filter: string): () => string[] {
  const { world, deniedUntilMs } = plant;
  const got = new Set<number>();
  /** The true times at which a subscription was granted and reached all homes. */
  const grantedAtMs: number[] = [];
  for (const clientId of clientIds) {
    plant.addClient({
      clientId,
      isLasting: true,
      filter: () => filter,
      onSubscribed: () => {
        if (world.isLinked) grantedAtMs.push(world.clock.wallMs());
      },
      onMessage: (packet, client) => {
        got.add(plant.received(clientId, packet).number);
        client.acknowledge(packet);
      },
    });
  }
  return () => {
    const sinceMs =
      grantedAtMs.find(atMs => atMs > deniedUntilMs.subscribe) ?? Number.POSITIVE_INFINITY;
    return plant
      .missing(got, sinceMs, deniedUntilMs.receive, true)
      .map(number => `acknowledged and lost: ${filter} never got reading ${number}`);
  };
}
