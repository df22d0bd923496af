/** The error of a server that cannot open or read its data. */
import { processUser } from '@godwit/runtime/text-file';

/** The data directory cannot be used. */
export class StorageError extends Error {
  constructor(dataDir: string, cause: Error) {
    const user = /EACCES|EPERM/.test(cause.message) ? ` as ${processUser()}` : '';
    super(`cannot use the data directory ${dataDir}${user}: ${cause.message}`, { cause });
    this.name = 'StorageError';
  }
}
