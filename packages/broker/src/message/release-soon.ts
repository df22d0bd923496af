/**
 * A reused view or writer points at its last message until the next one comes. A broker has a dozen
 * of them, so together they could keep a dozen large messages in memory.
 */

/** A reused object may keep a message of up to this many bytes in memory. */
const keptBytesMax = 1024 * 1024;

/** If the message is large, makes `reused` let go of it once the running code has returned. */
export function releaseSoon(reused: { release(): void }, messageBytes: number): void {
  if (messageBytes > keptBytesMax) queueMicrotask(reused.release.bind(reused));
}
