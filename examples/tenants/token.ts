/**
 * Prints a token for a person's page, as your application would after a login.
 * USER must be unique across all tenants, because it decides about the client identifier.
 *
 *     npm run node examples/tenants/token.ts USER TENANT [FILE_WITH_THE_SECRET]
 */

import { createHmac } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { systemClock } from '@godwit/runtime';

const [user, tenant, file = new URL('token-secret', import.meta.url)] = process.argv.slice(2);
const exp = Math.floor(systemClock.wallMs() / 1000) + 900;
const claims = { sub: user, tenant, groups: ['people'], iss: 'fridges', aud: 'mqtt', exp };
const text = [{ alg: 'HS256' }, claims]
  .map(part => Buffer.from(JSON.stringify(part)).toString('base64url'))
  .join('.');
const secret = readFileSync(file, 'utf8').trim();
console.log(`${text}.${createHmac('sha256', secret).update(text).digest('base64url')}`);
