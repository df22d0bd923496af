/** Features that change a reading's way into the broker. Every consumer has to get it all the same. */
import { type Plant, plantPrefix, propertyOf } from '../plant/plant.ts';
import type { Feature } from '../world/feature.ts';
import { readingSchema as schema } from '../world/load-modules.ts';

export function delays({ ways, random }: Plant): Feature {
  ways.push(topic => `$delayed/${random.pick([1, 5])}/${topic}`);
  return { settings: () => ({ topics: { delayMaxSeconds: 10 } }) };
}

export function rewrites({ ways }: Plant): Feature {
  ways.push(topic => topic.replace(plantPrefix, '$old/'));
  return {
    settings: () => ({ topics: { rewrite: [{ from: '$old/#', to: `${plantPrefix}{1}` }] } }),
  };
}

/** The script's clients become a tenant. Their model must not notice. */
export function mountPoints({ world }: Plant): Feature {
  world.listener = { mountPoint: 'tenant/' };
  return {
    // The field device comes last, and relies on the `$` at the start of its topic.
    async finish() {
      world.listener = {};
    },
  };
}

export function stamps({ checks, world }: Plant): Feature {
  checks.push((clientId, { number, writer }, packet) => {
    const stamp = propertyOf(packet, '$clientid');
    if (stamp !== writer)
      world.fail(`wrong stamp: ${clientId} got reading ${number} as from ${stamp}`);
  });
  return { settings: () => ({ topics: { stamp: [{ filter: `${plantPrefix}#` }] } }) };
}

export function schemas(plant: Plant): Feature {
  const { world, readings } = plant;
  plant.invalidChance = 0.1;
  plant.checks.push((clientId, { number, isInvalid }) => {
    if (isInvalid) world.fail(`invalid and delivered: ${clientId} got reading ${number}`);
  });
  return {
    settings: () => ({
      schemas: [
        { name: 'temp', filter: `${plantPrefix}#`, schema, onMismatch: 'refuse', bytesMax: 4096 },
      ],
    }),
    open: () =>
      [...readings.values()]
        .filter(({ isInvalid, isAcknowledged }) => isInvalid && isAcknowledged)
        .map(({ number }) => `invalid and acknowledged: reading ${number}`),
  };
}
