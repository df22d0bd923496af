/** Finds the name under which a broker is a site of a centre. */

import type { RemoteSettings } from '@godwit/remotes';
import { isExactlyOnce, parseRemoteUrl } from '@godwit/remotes';
import type { FlowsSettings } from './settings.ts';

export function isCentre({ url }: Pick<RemoteSettings, 'url'>): boolean {
  return isExactlyOnce(parseRemoteUrl(url).urls[0]);
}

/** Returns `site7` if a remote with `exactlyOnce` has a `clientId` such as `site7/gateway`. */
export function siteNameOf({ remotes = {} }: FlowsSettings): string | undefined {
  const centre = Object.values(remotes).find(one => one.clientId?.includes('/') && isCentre(one));
  return centre?.clientId?.split('/')[0];
}
