/** A trial of what an operator sees and changes at nodes that run no home. */
import { equal } from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import type { RefusalEntry } from '@godwit/broker';
import { until } from '../site.ts';
import type { Trials } from '../trial.ts';

export const doorTrials: Trials = {
  async 'door-handshakes-and-tokens'(site) {
    const home = await site.start();
    const [door] = site.others(home);
    for (const { name, host } of [door, home]) {
      connect(8883, host)
        .on('error', () => {})
        .resume()
        .write('this is not TLS');
      const { count } = await until(`the failure at ${name} is listed`, async () => {
        const { items } = (await (await door.get('/api/v1/refused')).json()) as {
          items: RefusalEntry[];
        };
        return items.find(({ detail }) => detail.startsWith(`node ${name}, mqtts`));
      });
      equal(count, 1, 'each node and cause has an entry of its own');
    }
    writeFileSync(door.path('other'), 'another-token-that-is-long-enough-to-be-accepted');
    door.edit('godwit.toml', door.path('token'), door.path('other'));
    door.node.signal('SIGHUP');
    await until(
      'the old token is refused',
      async () => (await door.get('/metrics')).status === 401,
    );
  },
};
