/**
 * Touches a file every second while the event loop runs, for the health checks of containers. Unlike
 * a test connection, this works with any listener, and when the broker is out of file descriptors.
 */
import { closeSync, futimesSync, openSync } from 'node:fs';
import type { Clock, Timer } from '@godwit/runtime';

const intervalMs = 1_000;

/**
 * Creates `path` and starts touching it; does nothing without a path. Disposing stops it.
 * @param onError is called, and the heartbeat ends, when the file cannot be written
 */
export function startHeartbeat(
  path: string | undefined,
  clock: Clock,
  onError: (error: Error) => void,
): Disposable {
  let file: number | undefined;
  let timer: Timer | undefined;
  const beat = (name: string): void => {
    try {
      file ??= openSync(name, 'a');
      const seconds = clock.wallMs() / 1_000;
      futimesSync(file, seconds, seconds);
      timer = clock.after(intervalMs, () => beat(name));
    } catch (error) {
      onError(error as Error);
    }
  };
  if (path) beat(path);
  return {
    [Symbol.dispose]() {
      timer?.cancel();
      if (file !== undefined) closeSync(file);
    },
  };
}
