/**
 * What tenants cost in CPU time: 10,000 tenants beside one, and a broker without mount points beside
 * another checkout, if the argument names its folder. Each broker runs in its own process, without
 * sockets, and has 10,000 devices that publish in turn to one subscriber.
 *
 *     npm run bench -- tenants [CHECKOUT]
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join, resolve } from 'node:path';
import { median } from '../support/report.ts';
import type { TenantLoad } from '../support/tenants-load.ts';

const root = join(import.meta.dirname, '../..');
/** The compiler's luck differs from process to process, so each side gets several. */
const processes = 3;
const rounds = 11;
const warmUpRounds = 4;

async function compare(title: string, ...loads: [TenantLoad, TenantLoad]): Promise<void> {
  const pairs: number[][] = [];
  for (let run = 0; run < processes; run += 1) {
    const children = loads.map(load =>
      fork(join(root, 'bench/support/tenants-load.ts'), [JSON.stringify(load)]),
    );
    await Promise.all(children.map(child => once(child, 'message')));
    for (let round = 0; round < rounds; round += 1) {
      const pair: number[] = [];
      for (const child of children) {
        child.send('run');
        pair.push((await once(child, 'message'))[0]);
      }
      if (round >= warmUpRounds) pairs.push(pair);
    }
    for (const child of children) child.kill();
  }
  const [own, other] = [0, 1].map(at => median(pairs.map(pair => pair[at])).toFixed(2));
  const ratio = median(pairs.map(([a, b]) => a / b)).toFixed(2);
  console.log(`${title}: ${own} µs against ${other}, ratio ${ratio}`);
}

const [checkout] = process.argv.slice(2);
for (const retain of [false, true]) {
  const [kind, load] = [retain ? 'retained' : 'plain', { root, retain, tenants: 0 }];
  await compare(
    `${kind}, 10,000 tenants beside one`,
    { ...load, tenants: 10_000 },
    { ...load, tenants: 1 },
  );
  if (checkout)
    await compare(`${kind}, no mount point, beside the checkout`, load, {
      ...load,
      root: resolve(checkout),
    });
}
