/** Routes to sign in, sign out and get the current user. */
import { serialize } from 'hono/utils/cookie';
import { z } from 'zod';
import type { MeAnswer } from '../broker-answers.ts';
import { type Caller, cookieName, isSameOrigin } from '../http/access.ts';
import { clientIdPrefix } from '../http/mqtt-endpoint.ts';
import { Problem } from '../http/problem.ts';
import { route } from '../http/route.ts';
import { scopes } from '../http/scope.ts';

const me = z.object({
  name: z.string(),
  scopes: z.array(z.enum(scopes)).describe('What the caller may do.'),
  mountPoint: z.string().optional().describe('The only tenant that the caller may read.'),
  mountPoints: (z.array(z.string()) as z.ZodType<readonly string[]>)
    .optional()
    .describe(
      'For a reader of all tenants: the listeners’ mount points, with `+` for each variable.',
    ),
  expiresAt: z.iso.datetime().nullable().describe('Null: never.'),
  isProxied: z.boolean().optional().describe('True if a proxy has signed the caller in.'),
  clientIdPrefix: z
    .string()
    .describe('What client identifiers begin with at `/api/v1/mqtt`, MQTT over WebSocket.'),
});

function described({ name, scopes, mountPoint, expiresAtMs, isProxied }: Caller): MeAnswer {
  const expiresAt = expiresAtMs === undefined ? null : new Date(expiresAtMs).toISOString();
  return {
    name,
    scopes: [...scopes],
    mountPoint,
    expiresAt,
    clientIdPrefix: clientIdPrefix(name),
    isProxied,
  };
}

/** Cookie flags: hidden from scripts, and not sent with cross-site requests. */
const guarded = { path: '/', httpOnly: true, sameSite: 'Strict' } as const;

export const loginRoutes = [
  route({
    method: 'post',
    path: '/login',
    summary: 'Signs a person in, with a cookie.',
    scope: 'none',
    body: z.strictObject({
      username: z.string().min(1).max(253),
      password: z.string().max(65_535),
    }),
    answer: me,
    async run({ body, call, note }, system, { access }) {
      const request = call.env.incoming;
      const { origin } = request.headers;
      if (origin !== undefined && !isSameOrigin(request)) {
        throw new Problem(403, 'cross-origin request: Origin must match Host');
      }
      const { username, password } = body;
      note({ user: access.logins.shownName(username) });
      const { login, secret } = await access.logins.begin(
        username,
        password,
        access.clientAddress(request),
      );
      const maxAge = Math.ceil((login.expiresAtMs - system.clock.wallMs()) / 1000);
      // Only the page's origin shows whether a proxy in front of us terminates TLS.
      const secure = origin?.startsWith('https:') ?? false;
      const cookie = serialize(cookieName(request), secret, { ...guarded, maxAge, secure });
      call.header('set-cookie', cookie);
      return described({ ...login, login });
    },
  }),
  route({
    method: 'post',
    path: '/logout',
    summary: 'Signs the cookie’s user out.',
    scope: 'known',
    isForTenants: true,
    run({ caller, call }, _, { access }) {
      if (caller.login !== null) access.logins.end(caller.login);
      const name = cookieName(call.env.incoming);
      call.header('set-cookie', serialize(name, '', { ...guarded, maxAge: 0 }));
    },
  }),
  route({
    method: 'get',
    path: '/me',
    summary: 'The caller’s name and scopes.',
    scope: 'known',
    isForTenants: true,
    answer: me,
    run({ caller }, { broker }) {
      const { mountPoints } = broker.tenants;
      const readsAll = caller.mountPoint === undefined && caller.scopes.includes('read');
      return { ...described(caller), ...(readsAll && mountPoints.length > 0 && { mountPoints }) };
    },
  }),
];
