/** Checks that the accept log gives back each entry exactly as it was offered or loaded. */
import { crc32 } from 'node:zlib';
import type { AcceptLog } from '@godwit/storage';

/** Changes the methods of `log`. A wrong entry throws, because the broker might just skip it. */
export function checkEntries(log: AcceptLog): void {
  const checksums = new Map<number, number>();
  const [load, offer, read] = [log.load.bind(log), log.offer.bind(log), log.read.bind(log)];
  const checked = (at: number, bytes: Uint8Array): Uint8Array => {
    if (crc32(bytes) === checksums.get(at)) return bytes;
    throw new Error(`the entry at ${at} was read with other bytes than it was written`);
  };
  log.load = visitor =>
    load({
      entry(at, bytes) {
        checksums.set(at, crc32(bytes));
        return visitor.entry(at, bytes);
      },
      mark: (key, bytes) => visitor.mark(key, bytes),
      earlyMark: (key, bytes) => visitor.earlyMark?.(key, bytes),
    });
  log.offer = (bytes, start, end, ...rest) => {
    const at = offer(bytes, start, end, ...rest);
    if (at > 0) checksums.set(at, crc32(bytes.subarray(start, end)));
    return at;
  };
  log.read = at => {
    const bytes = read(at);
    return bytes instanceof Uint8Array ? checked(at, bytes) : bytes.then(one => checked(at, one));
  };
}
