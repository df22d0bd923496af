/** One browser and one server with the clients of a plant, which the tests of a suite share. */
import { after, before } from 'node:test';
import { Fixture } from '@godwit/testkit/fixture';
import type { Browser, Cookie } from 'playwright-core';
import { type Look, type Shared, Visitor } from './browser.ts';
import { Godwit, user } from './godwit.ts';
import { type Nginx, nginxSetups, startNginx } from './nginx.ts';
import { Plant, staff, staffPassword } from './plant.ts';

export const desktop = { width: 1360, height: 850 } as const;
const phone = { width: 390, height: 844 };
export const looks: readonly Look[] = [desktop, phone].flatMap(size => [
  { ...size, colorScheme: 'light' as const },
  { ...size, colorScheme: 'dark' as const },
]);

export interface SharedPlant extends Shared {
  signedIn(
    look?: Look,
    as?: { readonly name: string; readonly password: string },
  ): Promise<Visitor>;
  browser(): Browser;
  adminUrl(): string;
  configFile(): string;
}

/** Call it inside a suite, whose hooks then start and stop everything. */
export function sharedPlant(): SharedPlant {
  let godwit: Godwit;
  let plant: Plant;
  let browser: Browser;
  /** With DASHBOARD_NGINX set to 0 or 1, the tests on the shared server go through that setup. */
  let nginx: Nginx | undefined;
  /** The cookies by user name, so that each user signs in once. */
  const logins = new Map<string, Cookie[]>();

  const fixture = new Fixture({ after });
  before(async () => {
    godwit = fixture.own(await Godwit.start());
    await godwit.addUsers(staff, staffPassword);
    plant = fixture.own(await Plant.start(godwit.mqttUrl, 1));
    await plant.measure();
    browser = fixture.own(await Visitor.launch());
    const setup = Object.values(nginxSetups)[Number(process.env.DASHBOARD_NGINX)];
    nginx = setup && fixture.own(await startNginx(godwit.adminUrl, setup));
  });

  return {
    browser: () => browser,
    adminUrl: () => godwit.adminUrl,
    mqttUrl: () => godwit.mqttUrl,
    configFile: () => godwit.configFile,
    async signedIn(look = looks[0], as = user) {
      const visitor = await Visitor.come(browser, nginx?.url ?? godwit.adminUrl, look);
      const context = visitor.page.context();
      const known = logins.get(as.name);
      if (known !== undefined) await context.addCookies(known);
      await visitor.goTo('/');
      if (known === undefined) await visitor.signIn(as.name, as.password);
      await visitor.page.getByRole('navigation', { name: 'Pages' }).waitFor();
      if (known === undefined) logins.set(as.name, await context.cookies());
      return visitor;
    },
  };
}
