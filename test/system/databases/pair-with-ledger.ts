/** Two brokers on one database, behind nginx, and the Paho client for Go, which keeps a ledger of QoS 2 messages. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { until } from '@godwit/testkit';
import type { Fixture } from '@godwit/testkit/fixture';
import { freePort } from '@godwit/testkit/free-port';
import { launcher } from '@godwit/testkit/internal';
import type { Program } from '@godwit/testkit/program';
import { SlowLine } from '../../support/remotes/slow-line.ts';
import { goProgram } from '../clients/go-program.ts';

/** One broker of the pair, with its own line to the database. */
export class Member {
  program!: Program;
  line!: SlowLine;
  other!: Member;
  port = 0;
  readonly #fixture: Fixture;
  readonly #cache: string;
  #url = '';
  #more: readonly string[] = [];

  constructor(fixture: Fixture, name: string) {
    this.#fixture = fixture;
    this.#cache = fixture.path(name);
  }

  async open(url: string, more: readonly string[]): Promise<void> {
    this.#more = more;
    [this.line, this.#url] = await SlowLine.before(this.#fixture, url, { bytesPerSecond: 1e9 });
    this.port = await freePort();
    await this.start();
  }

  get state(): string | undefined {
    const states = this.program.output.match(
      /no longer|standing by|a standby is there|the standby is gone/g,
    );
    return states?.at(-1);
  }

  async start(): Promise<void> {
    const args = [
      '-p',
      `${this.port}`,
      '--data-dir',
      this.#cache,
      '--set',
      'limits.loopDelayMaxMs=0',
      ...this.#more,
    ];
    const env = { GODWIT__STORAGE__URL: this.#url };
    this.program = this.#fixture.spawn(process.execPath, [launcher, 'serve', ...args], { env });
    await this.program.says(/listening on|standing by/);
  }

  deleteCache(): void {
    rmSync(this.#cache, { recursive: true, force: true, maxRetries: 5 });
  }
}

async function startNginx(fixture: Fixture, [first, second]: Member[]): Promise<number> {
  const port = await freePort();
  const file = fixture.write(
    'nginx.conf',
    `load_module /usr/lib/nginx/modules/ngx_stream_module.so;
    daemon off; master_process off; pid @/nginx.pid; error_log @/nginx.log; events {}
    stream {
      upstream godwit {
        server 127.0.0.1:${first.port} max_fails=0;
        server 127.0.0.1:${second.port} max_fails=0 backup;
      }
      server { listen 127.0.0.1:${port}; proxy_pass godwit; proxy_connect_timeout 1s; }
    }`,
  );
  fixture.spawn('/usr/sbin/nginx', ['-e', 'stderr', '-c', file]);
  return port;
}

/** @param more further arguments of `godwit serve` */
export async function startPair(fixture: Fixture, url: string, more: readonly string[] = []) {
  const [paho] = goProgram('ledger', fixture.folder);
  const pair = [new Member(fixture, 'a'), new Member(fixture, 'b')];
  for (const [at, member] of pair.entries()) {
    member.other = pair[1 - at];
    await member.open(url, more);
  }
  const acked = new Set<string>();
  const got = new Map<string, string[]>();
  const ledger = { acked, step: 'the start' };
  const onLine = (line: string): boolean => {
    const [kind, number, details] = line.split(' ');
    if (kind === 'acked') acked.add(number);
    else got.set(number, [...(got.get(number) ?? []), `${details} in ${ledger.step}`]);
    return true;
  };
  const address = `mqtt://127.0.0.1:${await startNginx(fixture, pair)}`;
  const client = fixture.spawn(paho, [address], { onLine });
  return {
    pair,
    ledger,
    /** Resolves when `count` more messages are acknowledged. */
    traffic: (count: number, from = acked.size) => until(() => acked.size >= from + count),
    /** Waits until one broker is active, and the other one stands by. */
    activeMember: () =>
      until(() =>
        pair.find(one => one.state === 'a standby is there' && one.other.state === 'standing by'),
      ),
    /** Ends the publishing, and checks that each message has arrived once. @returns a summary */
    async finish(): Promise<string> {
      client.input('');
      await until(() => [...acked].every(number => got.has(number)));
      assert.deepEqual(
        [...got].filter(([, arrivals]) => arrivals.length > 1),
        [],
      );
      return `${acked.size} acknowledged, ${got.size} received`;
    },
  };
}
