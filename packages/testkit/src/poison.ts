/**
 * Fills memory that a program must not read with a pattern. Fresh memory often holds zeros, which
 * decode as an empty item, so a stray read would pass in one run and fail in the next.
 */

/** As a length or a count, a run of this byte is far too large. */
const pattern = 0xa5;

let isPoisoning = false;

/** Marks bytes whose owner has given them up. */
export function poison(bytes: Uint8Array): void {
  bytes.fill(pattern);
}

/** From now on, `Buffer.allocUnsafe` and `Buffer.allocUnsafeSlow` return poisoned memory in this thread. */
export function poisonFreshBuffers(): void {
  if (isPoisoning) return;
  isPoisoning = true;
  for (const name of ['allocUnsafe', 'allocUnsafeSlow'] as const) {
    const allocate = Buffer[name].bind(Buffer);
    // Touching a huge buffer would make the system provide memory that a test may only reserve.
    Buffer[name] = size => allocate(size).fill(pattern, 0, Math.min(size, 2 * 1024 * 1024));
  }
}
