/** The schema of the admin listener, its tokens and users. */
import { z } from 'zod';
import {
  type AdminConfig,
  type AdminProxyConfig,
  type AdminTokenConfig,
  type AdminUserConfig,
  adminScopes,
  defaultConfig,
  pathLengthMax,
  portMax,
} from '../config.ts';

const tokensMax = 64;
const usersMax = 256;
const loginSecondsMax = 31_536_000;
const textLengthMax = 253;
const requestsMax = 100_000;

const token: z.ZodType<AdminTokenConfig> = z.strictObject({
  name: z.string().min(1).max(textLengthMax).describe('Identifies the token in the log.'),
  sha256: z
    .string()
    .min(64)
    .max(64)
    .optional()
    .meta({ secret: true })
    .describe('SHA-256 of the token, in hexadecimal digits.'),
  file: z.string().min(1).max(pathLengthMax).optional().describe('File that the token is in.'),
  scopes: z.array(z.enum(adminScopes)).min(1).max(4).describe('What its owner may do.'),
  expires: z.string().min(1).max(textLengthMax).optional().describe('Expiry, such as 2027-01-31.'),
});

const user: z.ZodType<AdminUserConfig> = z.strictObject({
  name: z.string().min(1).max(textLengthMax).describe('The sign-in name; appears in the log.'),
  passwordHash: z
    .string()
    .min(1)
    .max(textLengthMax)
    .optional()
    .meta({ secret: true })
    .describe('The hash from `godwit passwd`, without the name and colon.'),
  file: z.string().min(1).max(pathLengthMax).optional().describe('File that this hash is in.'),
  scopes: z.array(z.enum(adminScopes)).min(1).max(4).describe('What the user may do.'),
});

const scopes = z.array(z.enum(adminScopes)).min(0).max(4);
const short = z.string().min(1).max(textLengthMax);

const proxy: z.ZodType<AdminProxyConfig> = z.strictObject({
  addresses: z.array(short).min(1).max(64).describe('The addresses or networks of the proxy.'),
  userHeader: short.describe('The header with the person’s name.'),
  groupsHeader: short.optional().describe('The header with the person’s groups.'),
  scopes: scopes.default([]).describe('What everybody may do whom the proxy lets through.'),
  groups: z.record(z.string(), scopes).optional().describe('More scopes, by group.'),
});

export const admin: z.ZodType<AdminConfig> = z
  .strictObject({
    host: z
      .string()
      .min(1)
      .max(textLengthMax)
      .default(defaultConfig.admin.host)
      .describe('Address to listen on. Any but a loopback address requires tokens or users.'),
    port: z
      .int()
      .min(0)
      .max(portMax)
      .optional()
      .describe(
        'TCP port of the admin listener; 0 lets the system choose. Without it there is none.',
      ),
    tokens: z
      .array(token)
      .max(tokensMax)
      .default([])
      .describe(
        'API tokens: tables of `name`, `scopes` (of `metrics`, `read`, `write`, `access`), `expires` (a ' +
          'time, as `2027-01-31`) and either `sha256` (of the token, in hexadecimal) or `file` ' +
          '(containing the token). A token is 16 characters or longer and goes into ' +
          '`Authorization: Bearer`. Without any, and without users, everybody on this machine may ask ' +
          'everything.',
      ),
    users: z
      .array(user)
      .max(usersMax)
      .default([])
      .describe(
        'People who may sign in to the dashboard and the API: tables of `name`, `passwordHash` ' +
          '(as `godwit passwd` makes it) or `file` (containing that hash), and `scopes`.',
      ),
    proxy: proxy
      .optional()
      .describe(
        'A proxy that signs people in: a table of `addresses`, `userHeader` and `scopes`, and for ' +
          'scopes by group `groupsHeader` and `groups`. Only those addresses may send the headers.',
      ),
    loginSeconds: z
      .int()
      .min(60)
      .max(loginSecondsMax)
      .default(defaultConfig.admin.loginSeconds)
      .describe('Seconds after which people have to sign in again.'),
    requestsPerSecondMax: z
      .int()
      .min(1)
      .max(requestsMax)
      .default(defaultConfig.admin.requestsPerSecondMax)
      .describe(
        'Requests per second for each token, user or anonymous address. More are refused with ' +
          '429.',
      ),
  })
  .prefault({})
  .describe('Metrics, health and the HTTP API, on a listener of their own.');
