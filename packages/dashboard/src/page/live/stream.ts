/** Subscribes to the broker's server-sent events. */
import { useEffect } from 'preact/hooks';

type Listener = (data: Readonly<Record<string, unknown>>, event: string) => void;

/**
 * Listens to an API event stream while the component is mounted. Delivers every event, including
 * `missed` with its `count`.
 *
 * @param url undefined disables the stream
 * @param onEnd called if the broker ends the stream or is unreachable; there is no retry
 */
export function useStream(
  url: string | undefined,
  events: readonly string[],
  listener: Listener,
  onEnd: () => void,
): void {
  useEffect(() => {
    if (url === undefined) return;
    const stream = new EventSource(url);
    for (const event of events) {
      stream.addEventListener(event, ({ data }) => listener(JSON.parse(data), event));
    }
    stream.addEventListener('error', () => {
      stream.close();
      onEnd();
    });
    return () => stream.close();
  }, [url]);
}
