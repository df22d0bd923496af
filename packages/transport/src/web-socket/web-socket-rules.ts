/** The limits and choices that both implementations of MQTT over WebSocket share. */

/** Upper bound on the head of the HTTP request, in bytes. */
export const headerBytesMax: number = 16 * 1024;
/** The default limit of a message until a broker has admitted the client. */
export const strangerMessageBytes: number = 1024 * 1024;
/** Room for other packets that share a message with a packet of the largest size. */
export const sharedMessageBytes: number = 1024 * 1024;
/** Larger blocks are sent as several frames, because most peers buffer a frame until it is whole. */
export const frameBytesMax: number = 64 * 1024;
/** How long the peer may take to answer a Close frame. */
export const closeMs = 10_000;

/** The subprotocol of the standard, and the one that older clients offer. */
const subprotocols: readonly string[] = ['mqtt', 'mqttv3.1'];
export const noSubprotocol: string = `offered no subprotocol of ${subprotocols.join(', ')}`;

/** The subprotocol to answer with; undefined if none fits. [MQTT-6.0.0-3] [MQTT-6.0.0-4] */
export function chooseSubprotocol(headers: {
  readonly 'sec-websocket-protocol'?: string | undefined;
}): string | undefined {
  const offered = headers['sec-websocket-protocol'] ?? '';
  if (subprotocols.includes(offered)) return offered;
  const names = offered.split(',').map(name => name.trim());
  return subprotocols.find(name => names.includes(name));
}

/** Whether a request's URL is for a listener's `path`. */
export function isForPath(url: string, path = '/mqtt'): boolean {
  return path === '*' || url.split('?', 1)[0] === path;
}

/** Names the limit that a message has exceeded. */
export function tooLargeCause(messageBytesMax: number | undefined): string {
  const limit =
    messageBytesMax === undefined
      ? 'the packet limit'
      : `messageBytesMax (${messageBytesMax} bytes)`;
  return `a message is larger than ${limit}`;
}
