/**
 * The user property `skipped`, which tells a subscriber how many messages it has missed. The last
 * property of that name is always the broker's, because the broker appends 0 to a publisher's own.
 */
import type { PublishParts } from '@godwit/protocol';
import { encodeUserProperties } from './encode-message.ts';
import { Message } from './message.ts';

const noneSkipped = skippedProperty(0);
/** The property's identifier and its name, without the two bytes of length and the digit. */
const head = noneSkipped.subarray(0, -3);

export function skippedProperty(count: number): Uint8Array {
  return encodeUserProperties([['skipped', `${count}`]]);
}

/** False if the packet certainly has no user property `skipped`. */
export function mayHaveSkipped({ bytes, propertiesStart, propertiesEnd }: PublishParts): boolean {
  for (let at = propertiesStart; at + head.length < propertiesEnd; at += 1) {
    let same = 0;
    while (same < head.length && bytes[at + same] === head[same]) same += 1;
    if (same === head.length) return true;
  }
  return false;
}

/** A new message as subscribers may get it: if it has a property `skipped`, the broker's follows. */
export function withoutForgedGap(message: Message): Message {
  if (!mayHaveSkipped(message)) return message;
  const guarded = new Message('live');
  guarded.setWithProperties(message, noneSkipped);
  return guarded;
}
