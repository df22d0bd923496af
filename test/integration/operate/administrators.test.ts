import assert from 'node:assert/strict';
import { test } from 'node:test';
import { argon2Hash } from '@godwit/auth';
import { Site } from '../../support/site.ts';

test('a reload adds, limits and removes administrators, and never opens the API', async () => {
  await using site = new Site();
  const hash = await argon2Hash('secret');
  const user = (name: string, scopes = '"read", "write"'): string =>
    `[[admin.users]]\nname = "${name}"\npasswordHash = "${hash}"\nscopes = [${scopes}]\n`;
  await site.start(user('ada'));
  const origin = site.server.adminUrl!;
  const reload = async (toml: string): Promise<void> => {
    site.write('godwit.toml', `[[listeners]]\nport = 0\n${toml}`);
    assert.deepEqual(await site.server.reread(), []);
  };
  const signIn = async (name: string): Promise<string> => {
    const response = await fetch(`${origin}/api/v1/login`, {
      method: 'POST',
      headers: { origin, 'content-type': 'application/json' },
      body: JSON.stringify({ username: name, password: 'secret' }),
    });
    assert.equal(response.status, 200, await response.text());
    return response.headers.getSetCookie()[0].split(';')[0];
  };
  const statuses = (...cookies: string[]): Promise<number[]> =>
    Promise.all(
      cookies.map(
        async cookie => (await fetch(`${origin}/api/v1/refused`, { headers: { cookie } })).status,
      ),
    );

  const ada = await signIn('ada');
  await reload(user('bob') + user('ada'));
  const bob = await signIn('bob');
  assert.deepEqual(await statuses(ada, bob), [200, 200]);
  await reload(user('bob') + user('ada', '"read"'));
  assert.deepEqual(await statuses(ada, bob), [401, 200]);
  await reload('');
  assert.deepEqual(await statuses(bob, ''), [401, 401]);
});
