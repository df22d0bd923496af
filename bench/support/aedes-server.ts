/** npm's aedes on a port of loopback, until it is told to stop: in memory, or on a folder. */
import { createRequire } from 'node:module';
import { createServer } from 'node:net';
import { Aedes, type AedesOptions } from 'aedes';

const [port, folder] = process.argv.slice(2).filter(argument => argument !== '--no-delay');
const isNoDelay = process.argv.includes('--no-delay');

const aedes = await Aedes.createBroker(folder === undefined ? {} : await onLevel(folder));
createServer(socket => {
  socket.setNoDelay(isNoDelay);
  aedes.handle(socket);
}).listen(Number(port), '127.0.0.1');

/** Options that make aedes store its state in LevelDB. */
async function onLevel(location: string): Promise<AedesOptions> {
  const { ClassicLevel } = await import('classic-level');
  // The package has no type declarations.
  const onDatabase = createRequire(import.meta.url)('aedes-persistence-level') as (
    database: object,
  ) => object;
  return { persistence: onDatabase(new ClassicLevel(location, { valueEncoding: 'binary' })) };
}
