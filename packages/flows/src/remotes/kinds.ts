/** Finds the kind of a remote by the scheme of its URL. Importing this file loads no library. */
import type { RemoteKind } from './remote.ts';

const kinds: readonly RemoteKind[] = [];

/** All URL schemes, without the colon. */
export const remoteSchemes: readonly string[] = kinds.flatMap(kind => kind.schemes);

/** @param scheme with or without the colon, as in `URL.protocol` */
export function kindOf(scheme: string): RemoteKind | undefined {
  const name = scheme.replace(/:$/, '').toLowerCase();
  return kinds.find(kind => kind.schemes.includes(name));
}
