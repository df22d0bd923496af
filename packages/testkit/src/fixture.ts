/**
 * Owns a test's folder, servers, clients and programs. It closes the newest first, so a client goes
 * before its server, and it removes the folder last. Node only. Entry `@godwit/testkit/fixture`.
 */
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { Program, type ProgramOptions } from './program.ts';

/** Something that a fixture can close without being told how. */
export type Closable = AsyncDisposable | { close(): unknown };

/** A test's context, or `{ after }` from `node:test` for a whole suite or file. */
export interface FixtureScope {
  after(close: () => Promise<void>): void;
}

/**
 * @example
 * test('the server answers', async t => {
 *   const fixture = new Fixture(t);
 *   const server = fixture.own(await startServer(fixture.path('data')));
 *   const client = fixture.own(await connect(server.url), client => client.end());
 * });
 */
export class Fixture implements AsyncDisposable {
  readonly #parent: string;
  readonly #steps: (() => unknown)[] = [];
  #folder: string | undefined;
  #closing: Promise<void> = Promise.resolve();

  /**
   * @param scope closes the fixture when it ends. Without a scope, use `await using`.
   * @param parent holds the folder. Default: the system's temporary folder.
   */
  constructor(scope?: FixtureScope, parent: string = tmpdir()) {
    this.#parent = parent;
    scope?.after(() => this.close());
  }

  /** A temporary folder, created at its first use. */
  get folder(): string {
    this.#folder ??= mkdtempSync(join(this.#parent, 'godwit-'));
    return this.#folder;
  }

  /** A path inside the folder. */
  path(...names: readonly string[]): string {
    return join(this.folder, ...names);
  }

  /** Writes a file and its parent folders. In text, `@/` stands for the folder. @returns its path */
  write(name: string, content: string | Uint8Array): string {
    const file = this.path(name);
    const prefix = `${this.folder.replaceAll('\\', '/')}/`;
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, typeof content === 'string' ? content.split('@/').join(prefix) : content);
    return file;
  }

  /** Closes `resource` with the fixture: by `close` if given, or else by its own method. */
  own<T extends Closable>(resource: T): T;
  own<T>(resource: T, close: (resource: T) => unknown): T;
  own<T extends Closable>(resource: T, close: (resource: T) => unknown = closeResource): T {
    this.defer(() => close(resource));
    return resource;
  }

  /** Calls and awaits `step` when the fixture closes. */
  defer(step: () => unknown): void {
    this.#steps.push(step);
  }

  /** Starts a program. The fixture kills it, and waits for its end. */
  spawn(command: string, args: readonly string[], options?: ProgramOptions): Program {
    return this.own(new Program(command, args, options));
  }

  /**
   * Runs the start of a fixture that no test holds yet, and closes the fixture if that start fails.
   * @returns this fixture
   */
  async setUp(start: (fixture: this) => unknown): Promise<this> {
    try {
      await start(this);
      return this;
    } catch (error) {
      await this.close().catch(other => {
        throw new AggregateError([error, other], 'the fixture could neither start nor close');
      });
      throw error;
    }
  }

  /**
   * Closes everything that the fixture owns, even if some of it fails to close.
   * @throws AggregateError with those failures
   */
  close(): Promise<void> {
    this.#closing = this.#closing.catch(() => {}).then(() => this.#closeAll());
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #closeAll(): Promise<void> {
    const errors: unknown[] = [];
    // The child of a killed program may write for a moment longer, which makes a removal fail.
    const options = { recursive: true, force: true, maxRetries: 5 };
    this.#steps.unshift(() => this.#folder && rm(this.#folder, options));
    for (let step = this.#steps.pop(); step !== undefined; step = this.#steps.pop()) {
      try {
        await step();
      } catch (error) {
        errors.push(error);
      }
    }
    if (errors.length > 0) throw new AggregateError(errors, 'the fixture did not close cleanly');
  }
}

function closeResource(resource: Closable): unknown {
  return Symbol.asyncDispose in resource ? resource[Symbol.asyncDispose]() : resource.close();
}
