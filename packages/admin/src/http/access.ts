/** Authenticates, authorizes and rate-limits API callers, by token, login or a proxy's header. */
import { hash as hashOf, timingSafeEqual } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import type { Clock } from '@godwit/runtime';
import { BoundedMap } from '@godwit/runtime/internal';
import { claimedRemoteAddress } from '@godwit/transport/internal';
import { parse } from 'hono/utils/cookie';
import type { AdminUser, Login, Logins } from './logins.ts';
import { Problem } from './problem.ts';
import { type AdminProxy, ProxySignIn } from './proxy-sign-in.ts';
import { RateWindow } from './rate-window.ts';
import { type Permission, type Scope, scopesFor } from './scope.ts';

const bearer = /^Bearer (\S+)$/i;

export interface AdminToken {
  readonly name: string;
  /** SHA-256 of the token, in lower-case hexadecimal digits. */
  readonly sha256: string;
  readonly scopes: readonly Scope[];
  /** Confines the token to reading the tenant with this mount point. */
  readonly mountPoint?: string | undefined;
  /** The file of a token that the broker has made. A refusal names it, so that commands find it. */
  readonly ownFile?: string | undefined;
  /** Wall time in milliseconds; undefined: it never ends. */
  readonly expiresAtMs?: number | undefined;
}

/** The sender of an API request. */
export interface Caller {
  /** The token's or user's name, or the address of a caller that needs no credentials. */
  readonly name: string;
  readonly scopes: readonly Scope[];
  /** Confines the caller to reading the tenant with this mount point. */
  readonly mountPoint?: string | undefined;
  /** Wall time in milliseconds; undefined: never. */
  readonly expiresAtMs?: number | undefined;
  /** The caller's login; null for a request without a cookie. */
  readonly login: Login | null;
  /** A proxy has signed the caller in. */
  readonly isProxied?: boolean;
}

const local = /^(localhost|127\.\d+\.\d+\.\d+|\[::1\])$/;
const loopback = /^((::ffff:)?127\.|::1$)/;
/** Upper bound on the remembered origins of callers. One more replaces the oldest. */
const pageOriginsMax = 1024;
const crossOrigin = 'cross-origin request: Origin must match Host';

export class Access {
  readonly logins: Logins;
  #tokens: readonly AdminToken[];
  #proxy: ProxySignIn | undefined;
  readonly #clock: Clock;
  readonly #rate: RateWindow;
  /** Each caller's name with the origin at which it has the dashboard open, as JSON. */
  readonly #pageOrigins = new BoundedMap<string, true>(pageOriginsMax);

  /** @param tokens without tokens and users, every local caller has full access */
  constructor(tokens: readonly AdminToken[], logins: Logins, perSecondMax: number, clock: Clock) {
    this.logins = logins;
    this.#tokens = tokens;
    this.#clock = clock;
    this.#rate = new RateWindow({ seconds: 1, countMax: perSecondMax, what: 'requests', clock });
  }

  /** Trusts a proxy's header from now on. That also ends the full access of local callers. */
  trust(proxy: AdminProxy | undefined): void {
    this.#proxy = proxy && new ProxySignIn(proxy);
  }

  replaceCredentials(tokens: readonly AdminToken[], users: readonly AdminUser[]): void {
    this.logins.replaceUsers(users);
    this.#tokens = tokens;
  }

  /**
   * @param isForTenants whether a caller who is confined to a tenant may make the request
   * @throws Problem if the request is not allowed
   */
  admit(request: IncomingMessage, permission: Permission, isForTenants = false): Caller {
    const address = this.clientAddress(request);
    if (permission === 'none') {
      this.#rate.count(address);
      return { name: address, scopes: [], login: null };
    }
    const caller = this.#caller(request, address);
    this.#rate.count(caller.name);
    this.#rememberPage(request, caller);
    if (permission !== 'known' && !scopesFor(permission).some(one => caller.scopes.includes(one))) {
      throw new Problem(403, `${caller.name} lacks the scope ${permission}`);
    }
    if (caller.mountPoint !== undefined && !isForTenants) throw outsideTenant(caller);
    return caller;
  }

  /**
   * Like {@link admit} for a WebSocket. Browsers let every page ask for one, and send their cookies
   * along. A page cannot add a header there, so its earlier requests have to vouch for its origin.
   */
  admitWebSocket(request: IncomingMessage): Caller {
    const { origin } = request.headers;
    if (origin === undefined || isSameOrigin(request)) return this.admit(request, 'known');
    const hasPage = this.#pageOrigins.keys().some(key => JSON.parse(key)[1] === origin);
    const caller = hasPage ? this.admit(request, 'known') : undefined;
    if (caller && this.#pageOrigins.has(JSON.stringify([caller.name, origin]))) return caller;
    throw new Problem(403, crossOrigin);
  }

  /** The address under which a request is counted: behind a local or listed proxy, that of its client. */
  clientAddress(request: IncomingMessage): string {
    const { address, claimedAddress } = senderOf(request);
    const isProxy = loopback.test(address) || this.#proxy?.has(address);
    return (isProxy && claimedAddress) || address;
  }

  #rememberPage(request: IncomingMessage, { name }: Caller): void {
    const origin = pageOriginOf(request);
    if (origin === undefined) return;
    this.#pageOrigins.set(JSON.stringify([name, origin]), true);
  }

  #caller(request: IncomingMessage, address: string): Caller {
    const { authorization, host = '' } = request.headers;
    const person = this.#proxy?.personOf(request);
    // A proxy may pass on an Authorization header of its own, which is no token of ours.
    if (person && this.#token(authorization) === undefined) {
      requireOwnPage(request);
      return { ...person, login: null, isProxied: true };
    }
    if (this.#tokens.length === 0 && !this.logins.hasUsers && this.#proxy === undefined) {
      // Check the Host header, or a web page could reach this server by DNS rebinding.
      if (!local.test(hostnameOf(host))) {
        throw new Problem(421, 'expected the Host localhost, 127.0.0.1 or [::1]');
      }
      if (claimedRemoteAddress(request.headers) !== undefined) {
        throw new Problem(403, 'a request from another machine needs admin.tokens or admin.users');
      }
      if (request.headers.origin !== undefined) requireOwnPage(request);
      return { name: address, scopes: ['metrics', 'read', 'write'], login: null };
    }
    const secrets = secretsOf(request);
    if (authorization === undefined && secrets.length > 0) {
      const login = secrets.map(secret => this.logins.find(secret)).find(Boolean);
      if (login === undefined) this.#refuse(address, 'your sign-in has expired; sign in again');
      requireOwnPage(request);
      return { ...login, login };
    }
    const token = this.#token(authorization);
    if (token === undefined) {
      if (bearer.test(authorization ?? '')) this.#refuse(address, 'the token is wrong');
      this.#refuse(address, 'expected Authorization: Bearer and a token that is known, or a login');
    }
    if (token.expiresAtMs !== undefined && token.expiresAtMs <= this.#clock.wallMs()) {
      this.#refuse(address, `token ${token.name} has expired`);
    }
    return { ...token, login: null };
  }

  #token(authorization = ''): AdminToken | undefined {
    const given = bearer.exec(authorization)?.[1] ?? '';
    const hash = hashOf('sha256', given, 'buffer');
    return this.#tokens.find(({ sha256 }) => timingSafeEqual(hash, Buffer.from(sha256, 'hex')));
  }

  #refuse(address: string, why: string): never {
    this.#rate.count(address);
    throw Object.assign(new Problem(401, why), { tokenFile: this.#tokens[0]?.ownFile });
  }
}

export function outsideTenant({ name, mountPoint }: Caller): Problem {
  return new Problem(403, `${name} may only read the tenant ${JSON.stringify(mountPoint)}`);
}

/** The address of a request's connection, and the one that a proxy's header names, if any. */
export function senderOf({ socket, headers }: IncomingMessage): {
  readonly address: string;
  readonly claimedAddress?: string;
} {
  const claimedAddress = claimedRemoteAddress(headers);
  return { address: socket.remoteAddress ?? '', ...(claimedAddress && { claimedAddress }) };
}

/** Includes the port: cookies ignore ports, so servers on one host would overwrite their logins. */
export function cookieName({ socket }: IncomingMessage): string {
  return `godwit-${socket.localPort}`;
}

/** Whether the browser's headers show that the request came from this server's own page. */
export function isSameOrigin(request: IncomingMessage): boolean {
  const { origin = '', host } = request.headers;
  return (
    URL.canParse(origin) && (new URL(origin).host === host || origin === pageOriginOf(request))
  );
}

/**
 * The origin that the dashboard names in a header of its own, because many proxies change `Host` or
 * drop its port. A page of another origin cannot send that header without the consent of CORS, which
 * this server never gives.
 */
function pageOriginOf({ headers }: IncomingMessage): string | undefined {
  const {
    'godwit-origin': named,
    origin = named,
    'sec-fetch-site': site = 'same-origin',
  } = headers;
  const isOwn = typeof named === 'string' && named.length <= 512 && named === origin;
  return isOwn && site === 'same-origin' ? named : undefined;
}

/** @throws Problem for a mutating request that may be a cross-site forgery */
function requireOwnPage(request: IncomingMessage): void {
  if (request.method === 'GET' || request.method === 'HEAD' || isSameOrigin(request)) return;
  throw new Problem(403, crossOrigin);
}

/** The login cookies, this port's first. Another node of the cluster may have another port. */
function secretsOf(request: IncomingMessage): string[] {
  const cookies = parse(request.headers.cookie ?? '');
  const names = Object.keys(cookies).filter(name => /^godwit-\d+$/.test(name));
  return [...new Set([cookieName(request), ...names])].flatMap(name => cookies[name] ?? []);
}

function hostnameOf(host: string): string {
  return URL.canParse(`http://${host}`) ? new URL(`http://${host}`).hostname : '';
}
