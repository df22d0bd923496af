/** Which packets may carry which reason codes (section 2.4). */
import type { PacketType } from './packet-type.ts';

/** The allowed reason codes of each packet type, in hexadecimal. */
const lists: Readonly<Record<number, string>> = {
  2: '00 80 81 82 83 84 85 86 87 88 89 8a 8c 90 95 97 99 9a 9b 9c 9d 9f', // CONNACK
  4: '00 10 80 83 87 90 91 97 99', // PUBACK
  5: '00 10 80 83 87 90 91 97 99', // PUBREC
  6: '00 92', // PUBREL
  7: '00 92', // PUBCOMP
  9: '00 01 02 80 83 87 8f 91 97 9e a1 a2', // SUBACK
  11: '00 11 80 83 87 8f 91', // UNSUBACK
  14: '00 04 80 81 82 83 87 89 8b 8c 8d 8e 8f 90 93 94 95 96 97 98 99 9a 9b 9c 9d 9e 9f a0 a1 a2',
  15: '00 18 19', // AUTH
};

/** By code: one bit for each packet type that may carry it. */
const packetsOf = new Uint16Array(256);
for (const type in lists) {
  for (const code of lists[type].split(' ')) packetsOf[Number(`0x${code}`)] |= 1 << Number(type);
}

/**
 * Whether the specification lets a packet of `type` carry `code`. False for any packet type
 * without a reason code.
 */
export function isReasonCodeOf(type: PacketType, code: number): boolean {
  return ((packetsOf[code] >> type) & 1) === 1;
}
