/** `godwit ctl login` and `logout`: remember and forget a server's address and credentials. */
import { resolve } from 'node:path';
import { ask } from '../questions.ts';
import {
  type AdminAccess,
  forget,
  readRemembered,
  remember,
  resolveAccess,
} from './admin-access.ts';
import { AdminClient, ApiError } from './admin-client.ts';
import { say } from './ctl-command.ts';

export async function logIn(flags: AdminAccess): Promise<void> {
  const { url, tokenFile, user } = await resolveAccess(flags);
  const given = { url, tokenFile: tokenFile && resolve(tokenFile), user };
  await signIn(given).catch(async error => {
    if (!(error instanceof ApiError && error.status === 401) || user || tokenFile) throw error;
    await signIn({ url, user: await ask('--user or --token-file', 'User:') });
  });
}

async function signIn(access: AdminAccess & { readonly url: string }): Promise<void> {
  const api = await AdminClient.open(access);
  const { name } = await api.call('get /me');
  const file = remember({ ...access, cookie: api.cookie });
  say(`Signed in to ${access.url} as ${name}. Remembered in ${file}`);
}

export async function logOut(): Promise<void> {
  try {
    const { url, cookie } = readRemembered() ?? {};
    if (cookie !== undefined) await AdminClient.endLogin(url!, cookie);
  } catch {
    // The login has ended already, or its server is away. It is forgotten all the same.
  }
  forget();
  say('No address or login is remembered.');
}
