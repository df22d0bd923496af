import { rejects } from 'node:assert/strict';
import { test } from 'node:test';
import type { AdminClient } from './admin-client.ts';
import { presenceCommand } from './presence-command.ts';

test('ctl presence does not report an empty list while the server recovers', async () => {
  const call = async (route: string): Promise<object> =>
    route === 'get /status' ? { phase: 'starting' } : { items: [], next: null };
  const api = { call } as unknown as AdminClient;
  await rejects(presenceCommand.run(api, [], {}), /503, the server is still loading its data/);
});
