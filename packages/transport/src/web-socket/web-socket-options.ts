/** How both sides set up the WebSockets that carry MQTT. */
import type { WebSocket } from 'ws';
import { closeMs } from './web-socket-rules.ts';

interface WebSocketOptions {
  readonly maxPayload: number;
  readonly maxFragments: number;
  readonly maxBufferedChunks: number;
  readonly perMessageDeflate: false;
  readonly skipUTF8Validation: true;
  readonly closeTimeout: number;
}

const messageBytesDefault = 16 * 1024 * 1024;

/** Each part costs some 200 bytes beside its own, so small ones make an expensive message. */
const partsMin = 4_096;
const bytesPerPart = 256;

/** @param messageBytesMax upper bound on a message, which is buffered until it is complete */
export function webSocketOptions(messageBytesMax: number = messageBytesDefault): WebSocketOptions {
  const partsMax = Math.max(partsMin, Math.ceil(messageBytesMax / bytesPerPart));
  return {
    maxPayload: messageBytesMax,
    maxFragments: partsMax,
    // Upper bound on the buffered chunks of one frame.
    maxBufferedChunks: partsMax,
    // Compression costs 300 KB per connection and much time, and lengths can leak secrets.
    perMessageDeflate: false,
    // Text is refused whatever it says.
    skipUTF8Validation: true,
    closeTimeout: closeMs,
  };
}

/** Changes the message limit of an open WebSocket. `ws` has no public way to do this. */
export function setMessageLimit(webSocket: WebSocket, messageBytesMax: number): void {
  const { maxPayload, maxFragments, maxBufferedChunks } = webSocketOptions(messageBytesMax);
  // Bun replaces `ws` with its own module, which has no receiver.
  Object.assign((webSocket as { _receiver?: object })._receiver ?? {}, {
    _maxPayload: maxPayload,
    _maxFragments: maxFragments,
    _maxBufferedChunks: maxBufferedChunks,
  });
}
