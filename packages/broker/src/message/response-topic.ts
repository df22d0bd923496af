/** Shortens the Response Topic among the encoded properties of a message. */
import type { Message } from './message.ts';

/** The identifiers of the properties that matter here. (Section 3.3.2.3) */
const Id = { payloadFormat: 0x01, expiry: 0x02, responseTopic: 0x08, userProperty: 0x26 } as const;

/**
 * Removes `prefix` from the Response Topic of a view, whose bytes must not change. So the view keeps
 * only its Message Expiry Interval, which the writer updates, and loses its other properties.
 * @returns the other properties, encoded; null, with the view unchanged, without such a Response Topic
 */
export function cutResponseTopic(view: Message, prefix: string): Uint8Array | null {
  const { bytes, propertiesStart, propertiesEnd, messageExpiryAt } = view;
  let found = propertiesStart;
  while (found < propertiesEnd && bytes[found] !== Id.responseTopic) found = endOf(bytes, found);
  if (found >= propertiesEnd) return null;
  const cut = Buffer.from(prefix);
  const topic = bytes.subarray(found + 3, endOf(bytes, found));
  const rest = topic.subarray(cut.length);
  if (rest.length === 0 || !cut.equals(topic.subarray(0, cut.length))) return null;
  const parts = [Uint8Array.of(Id.responseTopic, rest.length >> 8, rest.length), rest];
  for (let at = propertiesStart; at < propertiesEnd; at = endOf(bytes, at)) {
    if (at !== found && bytes[at] !== Id.expiry) parts.push(bytes.subarray(at, endOf(bytes, at)));
  }
  view.propertiesStart = messageExpiryAt < 0 ? propertiesEnd : messageExpiryAt - 1;
  if (messageExpiryAt >= 0) view.propertiesEnd = messageExpiryAt + 4;
  return Buffer.concat(parts);
}

/** The offset after the property at `at`. A message has no Topic Alias or Subscription Identifier. */
function endOf(bytes: Uint8Array, at: number): number {
  if (bytes[at] === Id.payloadFormat) return at + 2;
  if (bytes[at] === Id.expiry) return at + 5;
  const end = endOfText(bytes, at + 1);
  return bytes[at] === Id.userProperty ? endOfText(bytes, end) : end;
}

function endOfText(bytes: Uint8Array, at: number): number {
  return at + 2 + ((bytes[at] << 8) | bytes[at + 1]);
}
