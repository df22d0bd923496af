/** Our broker behind a real WebSocket, and behind servers that do WebSocket wrongly. */
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { Broker } from '@godwit/broker';
import { systemClock } from '@godwit/runtime';
import type { Fixture } from '@godwit/testkit/fixture';
import { memoryPair } from '@godwit/transport';
import { listenWebSocket } from '@godwit/transport/node';
import { type WebSocket, WebSocketServer } from 'ws';
import type { Target } from '../target/target.ts';
import { urlTarget } from '../target/url-target.ts';

const host = '127.0.0.1';

export async function webSocketTarget(fixture: Fixture): Promise<Target> {
  const broker = fixture.own(new Broker());
  const listener = fixture.own(
    await listenWebSocket({ host, port: 0 }, stream => broker.accept(stream)),
  );
  return urlTarget(`ws://${listener.address}/mqtt`);
}

/** What a server does wrong. */
export interface Flaw {
  /** Selects the first subprotocol that is offered, whichever. */
  readonly selectsFirst?: boolean;
  readonly takesText?: boolean;
  /** Requires each WebSocket frame to hold exactly one packet. */
  readonly alignsFrames?: boolean;
}

export async function flawedTarget(fixture: Fixture, flaw: Flaw): Promise<Target> {
  const broker = fixture.own(new Broker());
  const server = new WebSocketServer({
    host,
    port: 0,
    handleProtocols: ([first]) => (flaw.selectsFirst ? first : 'mqtt'),
  });
  server.on('connection', webSocket => attach(webSocket, broker, flaw));
  await once(server, 'listening');
  fixture.defer(() => {
    for (const client of server.clients) client.terminate();
    server.close();
    return once(server, 'close');
  });
  return urlTarget(`ws://${host}:${(server.address() as AddressInfo).port}`);
}

function attach(webSocket: WebSocket, broker: Broker, flaw: Flaw): void {
  const [near, far] = memoryPair(systemClock.defer);
  broker.accept(far);
  near.open({
    onData: chunk => webSocket.send(chunk.slice()),
    onEnd: () => webSocket.close(),
    onDrain() {},
    onClose: () => webSocket.close(),
  });
  webSocket.on('close', () => near.destroy());
  webSocket.on('message', (data: Buffer, isBinary) => {
    if (!isBinary && flaw.takesText !== true) webSocket.close(1003);
    else if (flaw.alignsFrames === true && data.length !== 2 + data[1]) webSocket.close(1002);
    else near.write(data);
  });
}
