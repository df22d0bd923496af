/** A client that is killed and started again, over what its store has kept. */
import type { TestContext } from 'node:test';
import { type ConnackPacket, PacketType } from '@godwit/protocol';
import { SeededRandom } from '@godwit/testkit';
import type { Client } from '../client.ts';
import type { ClientOptions, SessionOptions } from '../options/options.ts';
import { tableStore } from '../store/table-store.ts';
import { CrashTable } from './crash-table.ts';
import { ScriptedNetwork, welcoming } from './scripted-network.ts';
import type { Script } from './scripted-server.ts';

/** One program after the other, with the store of the one before. */
export class Restarts {
  readonly network: ScriptedNetwork = new ScriptedNetwork();
  readonly #test: TestContext;
  table: CrashTable;
  client!: Client;

  constructor(t: TestContext) {
    this.#test = t;
    this.table = new CrashTable(this.network.clock, new SeededRandom(1));
  }

  /** Starts a client whose servers answer CONNECT so. */
  async start(
    script: Script = welcoming(),
    options: ClientOptions = {},
    session: SessionOptions = {},
  ): Promise<Client> {
    this.network.script = script;
    this.client = this.network.client(this.#test, {
      clientId: 'meter',
      ...options,
      session: { expiryMs: 'never', store: tableStore(this.table), ...session },
    });
    await this.pass(20);
    return this.client;
  }

  pass(ms: number): Promise<void> {
    return this.network.clock.advance(ms);
  }

  /** Nothing that is not stored by now outlives this. */
  async kill(): Promise<void> {
    this.table = this.table.crash();
    const closed = this.client.close({ signal: AbortSignal.abort() });
    await this.pass(20);
    await closed;
  }

  /** Packets of a type that reached the newest server: what they say of themselves. */
  published(): unknown[] {
    return this.network.last
      .got(PacketType.publish)
      .map(({ payload, packetId, dup }) => [Buffer.from(payload).toString(), packetId, dup]);
  }
}

export const present: Partial<ConnackPacket> = { sessionPresent: true };

/** What became of it: an error, or `resolved`. */
export async function outcome(promise: Promise<unknown>): Promise<unknown> {
  return promise.then(
    () => 'resolved',
    error => error,
  );
}

/** The promise's value, once time has passed. */
export async function pending<T>(restarts: Restarts, promise: Promise<T>): Promise<T> {
  await restarts.pass(50);
  return promise;
}
