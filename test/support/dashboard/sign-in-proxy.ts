/** A proxy that signs everybody in as one person, until `signOut`. It connects from 127.0.0.2. */
import { createServer, type IncomingMessage, request } from 'node:http';
import { listenLocally } from '../listen-locally.ts';
import { startOwned } from '../start-owned.ts';

export interface SignInProxy extends AsyncDisposable {
  readonly url: string;
  /** From now on each request is redirected to the proxy's own sign-in page. */
  signOut(): void;
}

export function signInProxy(adminUrl: string, name: string): Promise<SignInProxy> {
  return startOwned(async fixture => {
    let isSignedIn = true;
    const forward = ({ url, method, headers }: IncomingMessage) =>
      request(`${adminUrl}${url}`, {
        method,
        headers: { ...headers, 'remote-user': name, 'remote-groups': 'ops' },
        localAddress: '127.0.0.2',
      }).on('error', () => {});
    const server = createServer((incoming, outgoing) => {
      if (incoming.url === '/proxy-sign-in') outgoing.end('The sign-in of the proxy');
      else if (!isSignedIn) outgoing.writeHead(302, { location: '/proxy-sign-in' }).end();
      else {
        const forwarded = incoming.pipe(forward(incoming)).on('response', answer => {
          answer.on('error', () => {}).pipe(outgoing.writeHead(answer.statusCode!, answer.headers));
        });
        outgoing.on('close', () => forwarded.destroy());
      }
    });
    server.on('upgrade', (incoming, socket) => {
      forward(incoming)
        .end()
        .on('upgrade', ({ headers }, upstream) => {
          fixture.defer(() => upstream.destroy());
          const lines = Object.entries(headers).map(([key, value]) => `${key}: ${value}\r\n`);
          socket.write(`HTTP/1.1 101 Switching Protocols\r\n${lines.join('')}\r\n`);
          socket
            .on('error', () => {})
            .pipe(upstream)
            .on('error', () => {})
            .pipe(socket);
        });
    });
    return {
      url: `http://127.0.0.1:${await listenLocally(fixture, server)}`,
      signOut() {
        isSignedIn = false;
      },
    };
  });
}
