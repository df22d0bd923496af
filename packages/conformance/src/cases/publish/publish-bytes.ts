/** Builds PUBLISH byte by byte, for cases that need an invalid packet. */
import type { ProtocolVersion } from '@godwit/protocol';
import { bytes } from '@godwit/testkit';
import { packetBytes, prefixed, propertyBlock } from '../packet-bytes.ts';

/** The parts of a PUBLISH. Omitted parts get valid defaults. */
export interface PublishParts {
  /** The lower half of the first byte; by default QoS 0 alone. */
  readonly flags?: number;
  /** As text, or as the bytes that stand for it. */
  readonly topic: string | Uint8Array;
  /** 5.0: the properties without their length. */
  readonly properties?: Uint8Array;
}

export function publishBytes(version: ProtocolVersion, parts: PublishParts): Uint8Array {
  const { flags = 0, topic, properties = bytes`` } = parts;
  const packetId = (flags & 0x06) === 0 ? [] : [0, 1];
  const block = propertyBlock(version, properties);
  return packetBytes(0x30 | flags, prefixed(topic), packetId, block, 'payload');
}

/** Bytes that are invalid UTF-8 in every MQTT version. The string cases cover more. */
export const illFormed: readonly Uint8Array[] = [bytes`61 ff`, bytes`61 e2 82`];
