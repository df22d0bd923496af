/** Runs a bundle of React Native on Hermes, and serves its timers and WebSockets with real ones. */
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { systemClock, type Timer } from '@godwit/runtime';
import { WebSocket } from 'ws';

/**
 * Resolves with the lines that the app has logged before the line `end`. The line `foreground` makes
 * the app active again, and the line `offline` cuts its sockets and refuses new ones until then.
 */
export async function runOnHermes(hermes: string, bundle: string): Promise<string[]> {
  const child = spawn(hermes, ['-w'], { stdio: ['pipe', 'pipe', 'inherit'], timeout: 300_000 });
  const tell = (...event: unknown[]): void =>
    void child.stdin.write(
      `fromHost.apply(null, ${JSON.stringify([systemClock.monotonicMs(), ...event])})\n`,
    );
  const [sockets, timers, lines] = [new Map<number, WebSocket>(), [] as Timer[], [] as string[]];
  let isOffline = false;
  const connect = (id: number, url: string, protocols: string[]): void => {
    if (isOffline) {
      tell('websocketFailed', { id, message: 'offline' });
      return;
    }
    const socket = new WebSocket(url, protocols)
      .on('open', () => tell('websocketOpen', { id, protocol: socket.protocol }))
      .on('message', (data: Buffer) =>
        tell('websocketMessage', { id, type: 'binary', data: data.toString('base64') }),
      )
      .on('error', ({ message }) => tell('websocketFailed', { id, message }))
      .on('close', code => tell('websocketClosed', { id, code, reason: '' }));
    sockets.set(id, socket);
  };
  const onLog = (line: string): void => {
    lines.push(line);
    if (line === 'offline') for (const socket of sockets.values()) socket.terminate();
    if (line === 'offline' || line === 'foreground') isOffline = line === 'offline';
    if (line === 'foreground') tell('appStateDidChange', { app_state: 'active' });
  };
  const nativeSide = readFileSync(join(import.meta.dirname, 'native-side.js'), 'utf8');
  child.stdin.on('error', () => {}).write(`eval(${JSON.stringify(nativeSide)})\n`);
  tell('start', bundle);
  try {
    for await (const line of createInterface(child.stdout)) {
      const [type, id, ...rest] = JSON.parse(/@(\[.*)/.exec(line)?.[1] ?? '[]');
      if (type === 'failed') throw new Error(`${id}\nafter: ${lines.join('\n')}`);
      if (type === 'log' && id === 'end') return lines;
      if (type === 'log') onLog(id);
      else if (type === 'timer')
        timers.push(systemClock.after(rest[0] ?? 0, () => tell('timer', id)));
      else if (type === 'connect') connect(id, rest[0], rest[1]);
      else if (type === 'send') sockets.get(id)?.send(Buffer.from(rest[0], 'base64'));
      else if (type === 'close') sockets.get(id)?.close();
    }
    throw new Error(`Hermes ended after: ${lines.join('\n')}`);
  } finally {
    child.kill();
    for (const timer of timers) timer.cancel();
    for (const socket of sockets.values()) socket.terminate();
  }
}
