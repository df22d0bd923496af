/** The part of `godwit serve` that the variables of the container image switch on. */
import { systemClock } from '@godwit/runtime';
import type { LoadedConfig, Server } from '@godwit/server';
import { startHeartbeat } from './heartbeat.ts';

const firstUserHint =
  'nobody can connect yet. To add the first user, run "godwit passwd /etc/godwit/users NAME" ' +
  '(with -c only if that file does not exist yet), keep /etc/godwit in a volume, ' +
  'and restart with GODWIT__AUTHENTICATORS__0__TYPE=password and ' +
  'GODWIT__AUTHENTICATORS__0__FILE=/etc/godwit/users (with Helm, see "helm get notes RELEASE")';

/** Logs how to add the first user if there is none, and starts the heartbeat. */
export function reportToContainer(
  { log }: Pick<Server, 'log'>,
  { config, places }: LoadedConfig,
): Disposable {
  const isClosed =
    places.get('auth.allowAnonymous') === 'GODWIT_START_CLOSED' &&
    config.listeners.every(({ allowAnonymous = 'never' }) => allowAnonymous === 'never');
  if (isClosed && config.authenticators.length === 0) log.warn(firstUserHint);
  return startHeartbeat(process.env.GODWIT_HEARTBEAT_FILE, systemClock, ({ message }) =>
    log.warn('cannot write GODWIT_HEARTBEAT_FILE; health checks may fail', { error: message }),
  );
}
