/**
 * Listener checks that the schema cannot express: the allowed and required keys of each type, and
 * that the files exist and match.
 */

import { mountPointFault } from '@godwit/broker/internal';
import { type Fault, faultOf } from '../config-error.ts';
import { credentialsOf, FileError } from '../files/tls-files.ts';
import { isNetwork } from '../is-network.ts';
import {
  type ListenerConfig,
  listenerKeys,
  tlsTypes,
  webSocketTypes,
} from '../sections/listener-keys.ts';

/** An error in one key of a listener. An empty key means the whole listener. */
export interface ListenerFault extends Fault {
  readonly key: string;
  /** The rest of a sentence that begins with the key's path. */
  readonly message: string;
}

function isTls({ type }: ListenerConfig): boolean {
  return tlsTypes.includes(type);
}

/**
 * @param listener already validated by the schema
 * @param given the keys that were set explicitly
 */
export function listenerFaults(
  listener: ListenerConfig,
  given: readonly string[],
): readonly ListenerFault[] {
  const { type, path, requireClientCert, ca = listener.caFolder } = listener;
  const foreign = given
    .filter(key => listenerKeys[key as keyof ListenerConfig].only?.includes(type) === false)
    .map(key => ({ key, message: `is not for type "${type}"; expected ${listed(key)}` }));
  const needed = isTls(listener) ? (['cert', 'key'] as const) : [];
  const lacking = needed
    .filter(key => listener[key] === undefined)
    .map(key => ({ key: '', message: `of type "${type}" lacks ${key}; expected a PEM file` }));
  const others: ListenerFault[] = [];
  const mountFault = listener.mountPoint !== undefined && mountPointFault(listener.mountPoint);
  if (mountFault) others.push({ key: 'mountPoint', message: mountFault });
  if (listener.mountResponseTopics && listener.mountPoint === undefined)
    others.push({ key: 'mountResponseTopics', message: 'has no effect without mountPoint' });
  if (type === 'unix' && path === undefined) {
    others.push({ key: '', message: 'of type "unix" lacks path; expected the file of a socket' });
  }
  if (
    webSocketTypes.includes(type) &&
    path !== undefined &&
    path !== '*' &&
    !path.startsWith('/')
  ) {
    others.push({ key: 'path', message: `is ${JSON.stringify(path)}; expected /…` });
  }
  if (isTls(listener) && requireClientCert && ca === undefined) {
    others.push({ key: 'requireClientCert', message: 'needs ca, a PEM file' });
  }
  if (isTls(listener) && listener.crl !== undefined && ca === undefined) {
    others.push({ key: 'crl', message: 'needs ca, a PEM file' });
  }
  if (listener.driver === 'native' && listener.proxyProtocol !== undefined) {
    others.push({ key: 'driver', message: 'is "native", which does not support proxyProtocol' });
  }
  if (listener.driver === 'native' && listener.ipv6Only) {
    others.push({ key: 'driver', message: 'is "native", which does not support ipv6Only' });
  }
  others.push(...networkFaults(listener));
  const faults = [...foreign, ...lacking, ...others];
  return faults.length === 0 && isTls(listener) ? fileFaults(listener) : faults;
}

function listed(key: string): string {
  return listenerKeys[key as keyof ListenerConfig].only!.map(type => `"${type}"`).join(' or ');
}

function networkFaults(listener: ListenerConfig): ListenerFault[] {
  return (['proxyProtocol', 'forwardedFor'] as const).flatMap(key =>
    (listener[key] ?? []).flatMap((network, at) => {
      if (isNetwork(network)) return [];
      const message = `is ${JSON.stringify(network)}; expected a network as 10.0.0.0/8`;
      return [{ key: `${key}.${at}`, message }];
    }),
  );
}

function fileFaults(listener: ListenerConfig): ListenerFault[] {
  try {
    credentialsOf(listener);
    return [];
  } catch (error) {
    if (error instanceof FileError)
      return [{ ...faultOf(error), key: error.key, message: error.fault }];
    throw error;
  }
}
