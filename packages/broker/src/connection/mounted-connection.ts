/**
 * A connection on a listener with a mount point. It removes the prefix from outgoing topics. As a
 * subclass, it costs other connections nothing.
 */
import { Message } from '../message/message.ts';
import { sharedPayloadBytes } from '../message/shared-block.ts';
import { Connection } from './connection.ts';

export class MountedConnection extends Connection {
  readonly #prefixBytes: number = Buffer.byteLength(this.mountPoint);

  /** The session's receive filter ensures that the topic is below the mount point. */
  override publish(
    message: Message,
    header: number,
    packetId: number,
    identifiers: Uint8Array | null,
  ): boolean {
    // The outbox does not copy a large payload, so its bytes have to last.
    const source = message.payloadSize >= sharedPayloadBytes ? message.kept() : message;
    const view = new Message('kept');
    view.bytes = source.bytes;
    view.topicStart = source.topicStart + this.#prefixBytes;
    view.topicEnd = source.topicEnd;
    view.propertiesStart = source.propertiesStart;
    view.propertiesEnd = source.propertiesEnd;
    view.payloadStart = source.payloadStart;
    view.payloadEnd = source.payloadEnd;
    view.messageExpiryAt = source.messageExpiryAt;
    view.expiresAtMs = source.expiresAtMs;
    return super.publish(view, header, packetId, identifiers);
  }

  override understands(): boolean {
    return false;
  }
}
