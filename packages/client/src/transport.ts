/** The interface between the client and the network. Types only. */
import type { ByteStream } from '@godwit/transport';

/** What the client needs of a connection; any `ByteStream` of `@godwit/transport` has it. */
export type ClientStream = Pick<ByteStream, 'open' | 'write' | 'end' | 'destroy'> &
  Partial<Pick<ByteStream, 'pause' | 'resume'>>;

/** Opens the stream of bytes that a URL stands for. */
export type Transport = (url: URL, options: { signal: AbortSignal }) => Promise<ClientStream>;
