/** The interface between the client and the network. Types only. */
import type { ByteStream } from '@godwit/transport';

/** The stream that the client needs. Every `ByteStream` from `@godwit/transport` fits. */
export type ClientStream = Pick<ByteStream, 'open' | 'write' | 'end' | 'destroy'> &
  Partial<Pick<ByteStream, 'pause' | 'resume'>>;

/**
 * Opens a byte stream to a URL. If the function has the property `isClosed` set, as the transport
 * of a closed broker does, the client closes instead of reconnecting.
 */
export type Transport = (url: URL, options: { signal: AbortSignal }) => Promise<ClientStream>;
