/** Helpers for tests that connect the MQTT.js interface to a scripted server over TCP. */
import { PacketType } from '@godwit/protocol';
import type { Fixture } from '@godwit/testkit/fixture';
import { listenTcp } from '@godwit/transport/node';
import type { MqttClient } from '../mqttjs/mqtt-client.ts';
import { type Script, ScriptedServer } from './scripted-server.ts';

/** Ends the client with the fixture, so that a failed test leaves no client reconnecting. */
export function owned(fixture: Fixture, client: MqttClient): MqttClient {
  return fixture.own(client, () => client.end(true));
}

/** Listens until the test ends. Each connection adds a scripted server to `servers`. */
export async function serve(
  fixture: Fixture,
  script: Script,
  version: 4 | 5 = 4,
): Promise<{ servers: readonly ScriptedServer[]; url: string }> {
  const servers: ScriptedServer[] = [];
  const listener = fixture.own(
    await listenTcp({ host: '127.0.0.1', port: 0 }, stream => {
      servers.push(new ScriptedServer(stream, version, script));
    }),
  );
  fixture.defer(() => {
    for (const server of servers) server.destroy();
  });
  return { servers, url: `mqtt://127.0.0.1:${listener.port}` };
}

/** Waits for an event. Unlike `once` of `node:events`, it does not reject at an 'error' event. */
export function once(client: MqttClient, event: string): Promise<void> {
  return new Promise(resolve => client.once(event, () => resolve()));
}

export const needsPassword: Script = packet => {
  if (packet.type !== PacketType.connect) return undefined;
  const isRight = String(Buffer.from(packet.password ?? [])) === 'right';
  return [{ type: PacketType.connack, sessionPresent: false, reasonCode: isRight ? 0 : 0x86 }];
};
