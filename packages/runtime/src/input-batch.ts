/**
 * Lets a transport that reads many sockets in one callback run the answers at the end of that
 * callback. This saves the event loop a second entry into JavaScript for each wake-up.
 */

let isOpen = false;
const waiting: (() => void)[] = [];

/** From now until {@link endInputBatch}, `systemClock.afterInput` collects its calls. */
export function beginInputBatch(): void {
  isOpen = true;
}

/** Runs the collected calls. Calls that these add wait for the event loop. */
export function endInputBatch(onError: (error: unknown) => void): void {
  isOpen = false;
  for (const call of waiting) {
    try {
      call();
    } catch (error) {
      onError(error);
    }
  }
  // Unlike `shift` or a length of 0, this keeps the array's memory for the next batch.
  while (waiting.length > 0) waiting.pop();
}

/** @returns false if no batch is open, and `call` was not taken */
export function addToInputBatch(call: () => void): boolean {
  if (isOpen) waiting.push(call);
  return isOpen;
}
