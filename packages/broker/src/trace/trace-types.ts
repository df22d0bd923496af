/** The data that traces and observers get. */
import type { ProtocolVersion } from '@godwit/protocol';
import type { ClientInfo } from '../hooks/hook-types.ts';

/** The client of a packet, and the topic if the packet is a PUBLISH. */
export interface TracedSubject {
  readonly clientId: string;
  readonly username: string | undefined;
  readonly address: string;
  readonly topic: string | undefined;
  /** '' for a client without a tenant; undefined until its login has shown the tenant. */
  readonly mountPoint: string | undefined;
  /** The packet is a CONNECT that is shown again, to the traces of the tenant that its login has shown. */
  readonly isRepeat?: boolean;
}

export interface TracedPacket {
  readonly clientId: string;
  /** The mount point of the client's tenant, once that is known. */
  readonly mountPoint?: string;
  readonly address: string;
  readonly direction: 'received' | 'sent';
  /** The packet's `type` and fields, with secrets hidden and payloads shortened. */
  readonly packet: Readonly<Record<string, unknown>>;
}

/** A connection as a {@link FrameObserver} sees it; the same object as long as it is observed. */
export interface ObservedConnection {
  readonly client: ClientInfo;
  /** Known once CONNECT has been handled. */
  readonly version: ProtocolVersion;
}
