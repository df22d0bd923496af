/** Refuses a connection that would take one of the file descriptors that its listener leaves free. */
import { callGuarded, warnOnce } from '@godwit/runtime';
import { noSpareFiles } from '@godwit/runtime/internal';
import { isReservedFile, openFilesMax } from '@godwit/runtime/open-files';
import type { ArrivalOptions } from './pending-handshakes.ts';

/** What a listener does when file descriptors run short. */
export interface ReserveOptions extends Pick<ArrivalOptions, 'onHandshakeError'> {
  /** A connection could not be accepted, with the system's `code`, like `EMFILE`; more may be. */
  readonly onAcceptError?: (error: Error) => void;
  /**
   * On Linux, closes a connection that would take one of this many last file descriptors, and reports
   * `EMFILE` to both callbacks for errors. Default: 64 for a broker's listener, and otherwise 0.
   */
  readonly reservedFiles?: number | undefined;
}

/**
 * @param close closes the connection, and returns the address of its client
 * @returns whether the connection was closed and reported
 */
export function refuseInReserve(fd: number, options: ReserveOptions, close: () => string): boolean {
  if (!isReservedFile(fd, options.reservedFiles ?? 0)) return false;
  const remoteAddress = close();
  const message = `${noSpareFiles} (${openFilesMax()}; raise ulimit -n or LimitNOFILE)`;
  const error = Object.assign(new Error(message), { code: 'EMFILE' });
  callGuarded(
    () => options.onAcceptError?.(error),
    thrown => warnOnce(options, 'onAcceptError', thrown),
  );
  callGuarded(
    () => options.onHandshakeError?.(error, remoteAddress),
    thrown => warnOnce(options, 'onHandshakeError', thrown),
  );
  return true;
}
