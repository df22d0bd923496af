/** The pace of a measurement's samples. */

/**
 * Milliseconds until the next sample ends. The last sample absorbs a short remainder, including one
 * left by a timer that fires slightly early.
 */
export function sampleDelayMs(leftMs: number, sampleMs: number): number {
  return leftMs < 1.5 * sampleMs ? Math.ceil(leftMs) : sampleMs;
}
