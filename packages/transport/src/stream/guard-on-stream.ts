/** Keeps an error in a listener's `onStream` callback from ending the process. */
import { callGuarded, warnOnce } from '@godwit/runtime';
import type { ByteStream } from './byte-stream.ts';

type OnStream = (stream: ByteStream) => void;

/** If `onStream` throws or rejects, that stream is closed and the process gets a warning. */
export function guardOnStream(onStream: OnStream): OnStream {
  return stream =>
    callGuarded(
      () => onStream(stream),
      error => {
        stream.destroy();
        warnOnce(onStream, 'onStream', error);
      },
    );
}
