/** Loads the compiled add-on. Each thread has one set of sockets. */
import { createRequire } from 'node:module';
import { Sockets } from './sockets.ts';

let loaded: Sockets | undefined;

/**
 * The sockets of this thread, made when first asked for.
 * @throws Error where nothing is compiled for this system, or it may not be loaded
 */
export function loadSockets(): Sockets {
  const file = `../native/${process.platform}-${process.arch}.node`;
  loaded ??= new Sockets(createRequire(import.meta.url)(file));
  return loaded;
}

/** Why {@link loadSockets} throws here; null: it does not. */
export function nativeMissing(): string | null {
  try {
    loadSockets();
    return null;
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code !== 'MODULE_NOT_FOUND' || process.platform !== 'linux') return message;
    return 'the add-on is not compiled: sudo apt-get install gcc libc6-dev && npm run build:native';
  }
}

/**
 * Makes this thread sleep in the epoll set of the compiled sockets, which wakes up more cheaply than
 * Node's. Timers, files and Node's own sockets keep working, but `eventLoopUtilization` counts the
 * sleep as work. Only the program that owns the thread should call this.
 * @returns false if the thread has not used the compiled sockets, or the system refuses
 */
export function dedicateThread(): boolean {
  return loaded?.native.waitHere?.() === 0;
}
