/** The part of `godwit serve` that the variables of the container image switch on. */
import { rmSync, utimesSync, writeFileSync } from 'node:fs';
import { systemClock } from '@godwit/runtime';
import type { Config, LoadedConfig, Server } from '@godwit/server';
import { startHeartbeat } from './heartbeat.ts';
import { isInImage } from './service-user/access-advice.ts';

const firstUserHint =
  'nobody can connect yet. To add the first user, run "godwit passwd /etc/godwit/users NAME" ' +
  '(with -c only if that file does not exist yet), keep /etc/godwit in a volume, ' +
  'and restart with GODWIT__AUTHENTICATORS__0__TYPE=password and ' +
  'GODWIT__AUTHENTICATORS__0__FILE=/etc/godwit/users (with Helm, see "helm get notes RELEASE")';

/**
 * Leaves a heartbeat that is long past, so that probes fail until the broker serves. Without the
 * file, the chart's probes would assume an older image and ask `/livez`, which answers much earlier.
 */
export function markStarting(): void {
  const path = process.env.GODWIT_HEARTBEAT_FILE;
  if (!path) return;
  try {
    writeFileSync(path, '', { flag: 'a' });
    utimesSync(path, 0, 0);
  } catch {
    // `reportToContainer` logs the failure, once there is a log.
  }
}

/** Logs how to add the first user if there is none, and starts the heartbeat. */
export function reportToContainer(
  server: Pick<Server, 'log'> & { caughtUp?(): Promise<void> },
  { config, places, mosquitto }: LoadedConfig,
): Disposable {
  const { log } = server;
  const path = process.env.GODWIT_HEARTBEAT_FILE;
  const onError = ({ message }: Error): void =>
    log.warn('cannot write GODWIT_HEARTBEAT_FILE; health checks may fail', { error: message });
  const isClosed =
    places.get('auth.allowAnonymous') === 'GODWIT_START_CLOSED' &&
    config.listeners.every(({ allowAnonymous = 'never' }) => allowAnonymous === 'never');
  if (isClosed && config.authenticators.length === 0) log.warn(firstUserHint);
  const advice = mosquitto && 'give mosquitto.conf a line such as "listener 1883"';
  if (isInImage())
    for (const warning of loopbackWarnings(config, places, advice)) log.warn(warning);
  if (path && server.caughtUp) markUntil(`${path}.catching-up`, server.caughtUp()).catch(onError);
  return startHeartbeat(path, systemClock, onError);
}

/**
 * Warns of listeners that no published port reaches. If another listener is reachable, a host that
 * was set to loopback on purpose gets no warning, because it may serve a sidecar.
 */
export function loopbackWarnings(
  { listeners }: Config,
  places: LoadedConfig['places'],
  advice?: string,
): string[] {
  const ports = [...listeners.entries()].filter(
    ([, one]) => one.type !== 'unix' && one.fd === undefined,
  );
  const local = ports.filter(([, { host }]) => /^(localhost$|127\.|::1$)/.test(host));
  return local
    .filter(([at]) => local.length === ports.length || !places.has(`listeners.${at}.host`))
    .map(
      ([at, { host, port }]) =>
        `${host}:${port} is the container's own loopback, which no published port reaches; ${advice ?? `set listeners.${at}.host to "0.0.0.0"`}`,
    );
}

/** Keeps a file until `ended` resolves. The chart's startup probe fails while the file exists. */
async function markUntil(path: string, ended: Promise<void>): Promise<void> {
  writeFileSync(path, '');
  await ended;
  rmSync(path, { force: true });
}
