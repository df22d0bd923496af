/** The cases must not take a WebSocket's close as proof that the server has handled DISCONNECT. */
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import { RawClient, SeededRandom, VirtualClock } from '@godwit/testkit';
import { memoryPair } from '@godwit/transport';
import { CaseClient } from '../src/case/case-client.ts';
import { cases } from '../src/cases/index.ts';
import { run } from '../src/runner/run.ts';
import type { Target } from '../src/target/target.ts';
import { brokerSut, brokerTarget } from '../src/testing/broker-target.ts';
import { ForwardingStream } from '../src/wire/forwarding-stream.ts';

class WebSocketLike extends ForwardingStream {
  override get kind(): string {
    return 'ws';
  }
}

/** A broker behind a gateway that confirms a close at once, but passes a plain DISCONNECT on late. */
function behindGateway(): Target {
  const target = brokerTarget();
  const { clock } = target;
  const open = async () => {
    const server = await target.open();
    const [near, client] = memoryPair(clock.defer);
    let isLate = false;
    const pass = (call: () => void): void => void (isLate ? clock.after(10, call) : call());
    server.open({
      onData: chunk => client.write(Buffer.from(chunk)),
      onDrain() {},
      onEnd: () => client.end(),
      onClose: () => client.end(),
    });
    client.open({
      onData(chunk) {
        const copy = Buffer.from(chunk);
        isLate ||= copy.equals(Buffer.of(PacketType.disconnect << 4, 0));
        pass(() => server.write(copy));
      },
      onDrain() {},
      onEnd: () => client.end(),
      onClose: () => pass(() => server.end()),
    });
    return new WebSocketLike(near);
  };
  return { ...target, open };
}

test('all cases pass if the server handles DISCONNECT after the close of its WebSocket', async () => {
  const random = new SeededRandom(1);
  const results = await run({ cases, sut: brokerSut, openTarget: behindGateway, random });
  const failed = results.filter(({ outcome }) => outcome === 'failed').map(({ title }) => title);
  deepEqual([...new Set(failed)], []);
});

test('the client closes a WebSocket that the server leaves open after DISCONNECT', async () => {
  const clock = new VirtualClock();
  const [near, far] = memoryPair(clock.defer);
  const server = new RawClient(far, { clock });
  await new CaseClient(new WebSocketLike(near), { clock }, { clientId: 'c' }).disconnect();
  await server.expect(PacketType.disconnect);
  await server.expectClosed();
});
