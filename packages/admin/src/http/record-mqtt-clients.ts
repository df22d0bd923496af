/** Records the MQTT clients that connect to the admin listener by mistake. */
import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import { spokenProtocol } from '@godwit/runtime/internal';
import type { AdminSystem } from '../admin-system.ts';

export function recordMqttClients(server: Server, system: AdminSystem): void {
  // A listener for `clientError` would turn off Node's own answers. Node sends one, and then
  // destroys the socket with the parser's error.
  server.on('connection', (socket: Socket) => {
    const { remoteAddress = '' } = socket;
    socket.on('error', ({ rawPacket }: Error & { rawPacket?: Buffer }) => {
      if (rawPacket === undefined || spokenProtocol(rawPacket) !== 'MQTT') return;
      const detail = `${remoteAddress} tried MQTT on the admin listener. MQTT is at ${system.urls().join(', ')}`;
      system.broker.refusals.failedHandshake(remoteAddress, detail);
    });
  });
}
