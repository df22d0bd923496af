/** One home without a process around it, for programs that bring their own clock, disk and network. */
import { AdminView } from '@godwit/admin';
import type { Clock } from '@godwit/runtime';
import { adminSystem } from './admin/admin-system.ts';
import type { HomeServer } from './home/home-server.ts';

export { type HomeServer, startHome } from './home/home-server.ts';
export { FrontEnd } from './listeners/front-end.ts';
export { Log } from './log/log.ts';

/** Starts the statistics and alarms that the admin listener would show. The caller closes them. */
export function openView(home: HomeServer, clock: Clock): AdminView {
  return new AdminView(Object.assign(adminSystem(home), { clock }), home.homeAdmin);
}
