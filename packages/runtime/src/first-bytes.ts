/** Tells from a connection's first bytes which protocol a client speaks, and words that for the operator. */

type SpokenProtocol = 'TLS' | 'MQTT' | 'WebSocket' | 'HTTP' | 'the PROXY protocol';

/** The `reason` of a failed handshake whose client has only opened and closed the port. */
export const sentNothing = 'closed without sending anything';

/** Why a connection was closed that would have taken one of the last file descriptors. */
export const noSpareFiles = 'the limit on open files is reached';

/** Why a connection failed whose client may have checked the certificate only after the handshake. */
export const closedAfterTls = 'closed right after TLS was set up';

const searchedBytesMax = 4096;

/** Returns undefined if the bytes begin no known protocol. */
export function spokenProtocol(bytes: Uint8Array): SpokenProtocol | undefined {
  if (bytes[0] === 0x10) return 'MQTT';
  if (bytes[0] === 0x16 && bytes[1] === 3) return 'TLS';
  const text = String.fromCharCode(...bytes.subarray(0, searchedBytesMax));
  if (text.startsWith('PROXY ') || text.startsWith('\r\n\r\n\0\r\nQUIT'))
    return 'the PROXY protocol';
  if (!/^(GET|HEAD|POST|PUT|DELETE|OPTIONS|PATCH|CONNECT|PRI) /.test(text)) return undefined;
  return /\nupgrade: *websocket/i.test(text) ? 'WebSocket' : 'HTTP';
}

/**
 * Gives the error of a handshake a `reason` such as `tried TLS`, if the client speaks another
 * protocol than the port does.
 * @param isInsideTls the bytes came over a finished TLS connection
 */
export function withSpokenProtocol(error: Error, bytes: Uint8Array, isInsideTls = false): Error {
  const spoken = spokenProtocol(bytes);
  return Object.assign(error, spoken && { reason: triedText(spoken, isInsideTls) });
}

/** Like {@link withSpokenProtocol}, for a port at which HTTP is the right protocol. */
export function withProtocolUnlessHttp(
  error: Error,
  bytes: Uint8Array,
  isInsideTls: boolean,
): Error {
  const spoken = spokenProtocol(bytes);
  if (spoken === 'HTTP' || spoken === 'WebSocket') return error;
  return withSpokenProtocol(error, bytes, isInsideTls);
}

export function triedText(spoken: SpokenProtocol, isInsideTls: boolean): string {
  return `tried ${spoken}${isInsideTls ? ' over TLS' : ''}`;
}
