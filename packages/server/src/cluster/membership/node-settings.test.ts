import { equal } from 'node:assert/strict';
import { mock, test } from 'node:test';
import type { Json } from '../../testing/call-api.ts';
import { NodeSettings } from './node-settings.ts';

const load = (): Json => ({ config: {}, again() {} });
const newServer = (): Json => ({ loaded: load(), reread: mock.fn() });

const events: [string, (settings: NodeSettings, first: Json) => unknown, number][] = [
  ['another home has left', (settings, first) => settings.remove(first), 0],
  ['another home has reloaded', (_, first) => Object.assign(first, { loaded: load() }), 1],
  ['the node has reloaded', settings => settings.reread(), 1],
];

for (const [title, event, reloads] of events) {
  test(`a started home ${reloads ? 'reads' : 'ignores'} the file if ${title} meanwhile`, async () => {
    const settings = new NodeSettings(load());
    const [first, second, started] = [newServer(), newServer(), newServer()];
    for (const server of [first, second]) await settings.add(server, settings.snapshot());
    const atStart = settings.snapshot();
    event(settings, first);
    await settings.add(started, atStart);
    equal(started.reread.mock.callCount(), reloads);
  });
}
