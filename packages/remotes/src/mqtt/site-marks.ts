/**
 * The site's side of the marks of `exactlyOnce`, which the broker's `site-link.ts` describes. An id has
 * 48 bits: the end of the message's number, to find it in the queue, and a checksum, to be sure of it.
 */
import { crc32 } from 'node:zlib';

export const siteProperty = 'godwit-site';
export const centreProperty = 'godwit-centre';
export const stateProperty = 'godwit-state';
export const dryRunWord = 'dry-run';
/** The user property with the loop marks of a message, the last of which names its sender. */
export const viaProperty = 'godwit-via';
/** Marks a message of `sendRetained`, so that the centre's flows can tell it from a new reading. */
export const refillProperty: [string, string] = ['godwit-refill', '1'];
/** A Sparkplug host retains whether it is online below this prefix. */
export const hostStatePrefix = 'spBv1.0/STATE/';

const numbers = 2 ** 20;
const checksums = 2 ** 28 - 1;

export function isExactlyOnce(url: URL): boolean {
  return url.searchParams.get('exactlyOnce') === 'true';
}

export function siteIdOf(number: number, timeMs: number, topic: string): number {
  return (1 + (crc32(`${number} ${timeMs} ${topic}`) % checksums)) * numbers + (number % numbers);
}

/** The first number above `after` whose message can have this id. */
export function numberOfSiteId(id: number, after: number): number {
  return after + 1 + ((id - ((after + 1) % numbers) + numbers) % numbers);
}

/** The last number up to `upTo` whose message can have this id; 0 if there is none. */
export function lastNumberOfSiteId(id: number, upTo: number): number {
  return id === 0 ? 0 : Math.max(0, numberOfSiteId(id, upTo) - numbers);
}

/** One value of `godwit-via`. `run/loop-marks.ts` explains the fields. */
export interface Mark {
  readonly who: string;
  /** The marks before this one were copied from another message. */
  readonly beginsTrail: boolean;
  /** The checksums of the message that the flow has sent, in base 36; empty if there is none. */
  readonly payloadSum: string;
  readonly topicSum: string;
  /** For a retained message to a remote: its arrival at the sender, and its number in the flow's queue. */
  readonly timeMs?: number | undefined;
  readonly number?: number | undefined;
}

/** `[+]PAYLOAD.TOPIC[.TIME.NUMBER] WHO`. Version 0.9 and older write only WHO. */
const markPattern = /^(?:(\+?)(\w+)\.(\w*)(?:\.(\w+)\.(\w+))? )?(.*)$/s;

export function formatMark(mark: Mark): string {
  const { who, beginsTrail, payloadSum, topicSum, timeMs, number } = mark;
  const order =
    timeMs === undefined
      ? ''
      : `.${Math.max(0, Math.floor(timeMs)).toString(36)}.${number!.toString(36)}`;
  return `${beginsTrail ? '+' : ''}${payloadSum}.${topicSum}${order} ${who}`;
}

/** The loop marks among user properties, oldest first. */
export function marksOf(userProperties: Iterable<readonly [string, string]> = []): Mark[] {
  const marks: Mark[] = [];
  for (const [name, value] of userProperties) {
    if (name !== viaProperty) continue;
    const [, plus, payloadSum = '', topicSum = '', time, count, who] = markPattern.exec(value)!;
    const [timeMs, number] = [time, count].map(text =>
      text ? Number.parseInt(text, 36) : undefined,
    );
    marks.push({ who, beginsTrail: plus === '+', payloadSum, topicSum, timeMs, number });
  }
  return marks;
}

export function checksumOf(data: string | Uint8Array): string {
  return crc32(data).toString(36);
}

/** Whether a flow gave the mark to this very message, and no program has copied it from another. */
export function isSealOf(
  { topicSum, payloadSum }: Mark,
  { topic, payload }: { readonly topic: string; readonly payload: Uint8Array },
): boolean {
  return (
    (topicSum === '' || topicSum === checksumOf(topic)) &&
    (payloadSum === '' || payloadSum === checksumOf(payload))
  );
}

/** The site that has made a mark, or the broker if the mark names no site. */
export function senderOf({ who }: Mark): string {
  return who.slice(who.indexOf('@') + 1);
}
