/**
 * Echoes, in a process or a thread of its own. Says on which port, and which errors it has met, each
 * as a line, or a message to the parent thread.
 */
import { parentPort } from 'node:worker_threads';
import { listenTcp } from '@godwit/transport/node';
import { dedicateThread, listenNative } from '@godwit/transport-linux';

const tell = (what: string): void => {
  if (parentPort === null) process.stdout.write(`${what}\n`);
  else parentPort.postMessage(what);
};

const listen = process.argv.includes('node-driver') ? listenTcp : listenNative;
const listener = await listen(
  { host: '127.0.0.1', port: 0, onAcceptError: error => tell((error as { code?: string }).code!) },
  stream => {
    stream.open({
      onData: chunk => stream.write(chunk.slice()),
      onEnd: () => stream.end(),
      onDrain() {},
      onClose() {},
    });
  },
);
dedicateThread();
tell(String(listener.port));
