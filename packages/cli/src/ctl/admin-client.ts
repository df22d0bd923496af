/** The command line's client for the admin HTTP API. */

import { readFile } from 'node:fs/promises';
import { systemClock } from '@godwit/runtime';
import { decodeText } from '@godwit/runtime/text-file';
import { promptedPassword } from '../password-prompt.ts';
import { UsageError } from '../usage-error.ts';

const prefix = '/api/v1';

interface Request {
  readonly query?: Query;
  readonly body?: object | undefined;
  readonly signal?: AbortSignal | undefined;
}

export type Query = Readonly<Record<string, string | undefined>>;

/** The server's URL and optional credentials: a token or a user. */
export interface AdminAccess {
  readonly url: string;
  readonly tokenFile?: string | undefined;
  readonly user?: string | undefined;
}

export class AdminClient {
  readonly #url: URL;
  #credentials: Readonly<Record<string, string>>;
  /** The homes that the last warning named. */
  #missingHomes = '';

  /**
   * If a user is given, prompts for the password and signs in.
   *
   * @throws UsageError for an invalid URL or an unreadable token file
   */
  static async open({ url, tokenFile, user }: AdminAccess): Promise<AdminClient> {
    if (!/^https?:\/\//.test(url) || !URL.canParse(url)) {
      throw new UsageError(`--url is ${JSON.stringify(url)}; expected http://host:port`);
    }
    const client = new AdminClient(new URL(url));
    if (tokenFile !== undefined) {
      client.#credentials = { authorization: `Bearer ${await text(tokenFile)}` };
    } else if (user !== undefined) await client.#signIn(user, await promptedPassword(false));
    return client;
  }

  private constructor(url: URL) {
    this.#url = url;
    this.#credentials = {};
  }

  /** Signs out, if this client signed in. */
  async close(): Promise<void> {
    if (this.#credentials.cookie !== undefined) await this.call('POST', '/logout');
  }

  async #signIn(username: string, password: string): Promise<void> {
    const path = `${prefix}/login`;
    const { headers } = await this.#fetch('POST', path, { body: { username, password } });
    const [cookie] = (headers.get('set-cookie') ?? '').split(';');
    // Requests with a cookie must carry the server's own Origin, as a browser's would.
    this.#credentials = { cookie, origin: this.#url.origin };
  }

  /** @returns the API's answer, or undefined if it has no content. Rejects with the API's error. */
  async call(method: string, path: string, query: Query = {}, body?: object): Promise<unknown> {
    const response = await this.#fetch(method, prefix + path, { query, body });
    return response.status === 204 ? undefined : await response.json();
  }

  /** Yields each event's data until the stream ends or `signal` aborts. */
  async *events(path: string, query: Query = {}, signal?: AbortSignal): AsyncGenerator<object> {
    const { body } = await this.#fetch('GET', prefix + path, { query, signal });
    let rest = '';
    for await (const chunk of body!.pipeThrough(new TextDecoderStream())) {
      const blocks = (rest + chunk).split('\n\n');
      rest = blocks.pop() ?? '';
      for (const block of blocks) {
        const [, event, data] = /^event: (.*)\ndata: (.*)$/.exec(block) ?? [];
        if (data !== undefined) yield { event, ...JSON.parse(data) };
      }
    }
  }

  async #fetch(
    method: string,
    path: string,
    request: Request = {},
    retries = 3,
  ): Promise<Response> {
    const { query = {}, body, signal } = request;
    const url = new URL(path, this.#url);
    for (const [name, value] of Object.entries(query)) {
      if (value !== undefined) url.searchParams.set(name, value);
    }
    const response = await fetch(url, {
      method,
      ...(signal !== undefined && { signal }),
      headers: {
        ...this.#credentials,
        ...(body !== undefined && { 'content-type': 'application/json' }),
      },
      ...(body !== undefined && { body: JSON.stringify(body) }),
    }).catch(error => {
      throw new Error(`cannot reach ${this.#url.origin}: ${error.cause?.code ?? error.message}`);
    });
    const missing = response.headers.get('godwit-missing-homes');
    if (missing !== null && missing !== this.#missingHomes) {
      this.#missingHomes = missing;
      process.stderr.write(`warning: incomplete, no answer from home ${missing}\n`);
    }
    if (response.ok) return response;
    const said = await response.text();
    // Reading a long list can reach the limit on requests per second.
    if (response.status === 429 && method === 'GET' && retries > 0) {
      await new Promise<void>(resolve => systemClock.after(1000, resolve));
      return this.#fetch(method, path, request, retries - 1);
    }
    throw new Error(`${response.status}, ${detailOf(said)}`);
  }
}

function detailOf(text: string): string {
  try {
    const { title, detail } = JSON.parse(text);
    return `${title}: ${detail}`;
  } catch {
    return 'this is not the admin listener of a Godwit server';
  }
}

async function text(file: string): Promise<string> {
  try {
    return decodeText(await readFile(file)).trim();
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    throw new UsageError(`--token-file is ${JSON.stringify(file)}, which cannot be read (${code})`);
  }
}
