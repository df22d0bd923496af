/** The keys of all authenticator types. `security-rules.ts` checks their combinations. */
import { certificateNames, subjectFormats } from '@godwit/auth';
import { z } from 'zod';
import { type AuthenticatorConfig, authenticatorTypes, pathLengthMax } from '../config.ts';

const textLengthMax = 1024;

/** A file's path. */
export const file: z.ZodString = z.string().min(1).max(pathLengthMax);
const text = z.string().min(1).max(textLengthMax);

function count(min: number, max: number): z.ZodNumber {
  return z.int().min(min).max(max);
}

const jwtKeys = {
  secretFile: file
    .optional()
    .describe('For `jwt`: file of the secret, 32 bytes or more, that tokens are signed with.'),
  keyFile: file
    .optional()
    .describe(
      'For `jwt`, instead of `secretFile`: file of a public key (RSA, EC, Ed25519) or a ' +
        'certificate, in PEM.',
    ),
  jwksUrl: text
    .optional()
    .describe(
      'For `jwt`, instead of `secretFile`: URL of the issuer’s keys (JWKS). They are ' +
        'fetched again after 10 minutes, or for an unknown key. If that fails, the last keys ' +
        'stay valid for 24 hours.',
    ),
  issuer: text
    .optional()
    .describe('For `jwt`: the claim `iss`; tokens of others are left to the next authenticator.'),
  audience: text.optional().describe('For `jwt`: the claim `aud`, or one of those in it.'),
  leewaySeconds: count(0, 3600)
    .optional()
    .describe('For `jwt`: seconds by which clocks may differ; 30 if not given.'),
  tokenIn: z
    .enum(['password', 'username'])
    .optional()
    .describe('For `jwt`: where CONNECT has the token; `password` if not given.'),
  usernameClaim: text
    .optional()
    .describe('For `jwt`: claim with the user name; `sub` if not given.'),
  groupsClaim: text
    .optional()
    .describe(
      'For `jwt`: list of the groups that the client is in; `groups` if not given. Dots reach ' +
        'into objects, as in `realm_access.roles`; so they do for the other claims.',
    ),
  aclClaim: text
    .optional()
    .describe('For `jwt`: claim with the client’s rules; `acl` if not given.'),
};

const httpKeys = {
  url: text
    .optional()
    .describe('For `http`: the URL to POST to. For `ldap`: the directory, `ldaps://…`.'),
  bearerFile: file
    .optional()
    .describe('For `http`: file of a token to send as `Authorization: Bearer`.'),
  cacheSeconds: count(0, 86_400)
    .optional()
    .describe('For `http`: seconds to cache an acceptance; 0 if not given.'),
  cacheDeniedSeconds: count(0, 86_400)
    .optional()
    .describe('For `http`: seconds to cache a refusal; 0 if not given.'),
  cacheEntriesMax: count(1, 10_000_000)
    .optional()
    .describe('For `http`: maximum cached answers; 10_000 if not given.'),
  requestsMax: count(1, 1000)
    .optional()
    .describe(
      'For `http` and `ldap`: maximum concurrent requests; 16 and 8 if not ' +
        'given. 1,000 may wait, more are refused with 0x89.',
    ),
};

const ldapKeys = {
  userDn: text
    .optional()
    .describe('For `ldap`: the DN to bind as, such as `uid=%u,ou=people,dc=example`.'),
  searchBase: text
    .optional()
    .describe('For `ldap`, instead of `userDn`: entry below which the user is searched for.'),
  searchFilter: text
    .optional()
    .describe('For `ldap`, with `searchBase`: the search filter; `(uid=%u)` if not given.'),
  bindDn: text.optional().describe('For `ldap`, with `searchBase`: who searches.'),
  bindPasswordFile: file.optional().describe('For `ldap`, with `bindDn`: file of its password.'),
  usernameAttribute: text
    .optional()
    .describe(
      'For `ldap`: attribute of the user’s entry with the canonical user name; if not given, ' +
        'the one that `%u` is compared with, as `uid`.',
    ),
  groupAttribute: text
    .optional()
    .describe('For `ldap`: attribute of the user’s entry with its groups, as `memberOf`.'),
  startTls: z
    .boolean()
    .optional()
    .describe('For `ldap` with `ldap://`: upgrade to TLS before anything is sent, or fail.'),
  ca: file
    .optional()
    .describe(
      'For `ldap`, `http` and `jwt`: PEM file of the CAs to trust instead of the public ones.',
    ),
};

export const authenticator: z.ZodType<AuthenticatorConfig> = z.strictObject({
  type: z
    .enum(authenticatorTypes)
    .describe(
      'By user name and password, or SCRAM, with the users of a file (`password`) or with those ' +
        'that are in `storage.dataDir` and looked after while the server runs (`store`); by the ' +
        'certificate that the client shows (`certificate`); by a token (`jwt`); by a service ' +
        '(`http`); by a directory (`ldap`).',
    ),
  onError: z
    .enum(['refuse', 'next'])
    .default('refuse')
    .describe(
      'If the authenticator fails: refuse the client with 0x88, server unavailable, or ask the next one.',
    ),
  file: file
    .optional()
    .describe(
      'For `password`: file of users, as `godwit passwd` and mosquitto_passwd write it. Read ' +
        'again when it changes, and on SIGHUP.',
    ),
  identity: z
    .enum(certificateNames)
    .optional()
    .describe(
      'For `certificate`: what becomes the user name: CN, the whole subject, or the one ' +
        'alternative name of a kind; `commonName` if not given.',
    ),
  subjectFormat: z
    .enum(subjectFormats)
    .optional()
    .describe(
      'For `certificate` with `identity = "subject"`: how the name is spelled. Default: ' +
        '`compatible`, which is `rfc4514` with adjacent parts of one type reversed, unless the ' +
        'subject has a `+` or repeats a type with another in between. `mosquitto` escapes bytes ' +
        'outside ASCII. With `legacy`, different subjects can share a name; see the upgrade page.',
    ),
  listeners: z
    .array(text)
    .min(1)
    .max(64)
    .optional()
    .describe('Names of the listeners whose clients it checks. Default: all listeners.'),
  ...jwtKeys,
  ...httpKeys,
  ...ldapKeys,
});
