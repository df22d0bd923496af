/** Every TLS listener gives the same verdict on a client, and survives the same broken input. */
import { deepEqual, equal, match } from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { suite, type TestContext, test } from 'node:test';
import { type ConnectionOptions, connect as connectSecure } from 'node:tls';
import { SeededRandom } from '@godwit/testkit';
import { Fixture } from '@godwit/testkit/fixture';
import type { ByteStream } from '@godwit/transport';
import type { TlsServerOptions } from '@godwit/transport/node';
import { testCertificates } from '@godwit/transport/test-certificates';
import { type TlsDriver, tlsDrivers } from './tls-drivers.ts';

const host = '127.0.0.1';

/** An echo server. Emits `verdict` for each handshake, and `closed` with each stream's input. */
async function serve(t: TestContext, { listenTls }: TlsDriver, tls: TlsServerOptions) {
  const fixture = new Fixture(t);
  const events = new EventEmitter();
  const onHandshakeError = ({ message }: Error): void => void events.emit('verdict', message);
  const echo = (stream: ByteStream): void => {
    let input = '';
    fixture.defer(() => stream.destroy());
    stream.open({
      onData(chunk) {
        input += Buffer.from(chunk).toString();
        stream.write(Uint8Array.from(chunk));
      },
      onEnd: () => stream.end(),
      onDrain() {},
      onClose: () => events.emit('closed', input),
    });
    events.emit('verdict', stream.peerCertificate?.subject ?? 'anonymous');
  };
  const listener = fixture.own(await listenTls({ host, port: 0, tls, onHandshakeError }, echo));
  return { events, listener, port: listener.port };
}

/** A connection on which `send` decides how the client's ciphertext reaches the server. */
function wire(port: number, send: (bytes: Buffer, socket: Socket) => void): Duplex {
  const socket = connect({ host, port, noDelay: true });
  const duplex = new Duplex({
    read() {},
    write(bytes, _encoding, done) {
      send(Buffer.from(bytes), socket);
      done();
    },
  });
  socket.on('data', bytes => duplex.push(bytes));
  socket.on('error', () => {}).on('close', () => duplex.destroy());
  return duplex.on('close', () => socket.destroy());
}

/** Connects twice, the second time with the ticket of the first. Returns both verdicts. */
async function verdicts(events: EventEmitter, options: ConnectionOptions): Promise<string[]> {
  const found: string[] = [];
  let session: Buffer | undefined;
  while (found.length < 2) {
    const verdict = once(events, 'verdict');
    const client = connectSecure({ host, ...options, session }, () => client.write('x'));
    client.on('session', ticket => {
      session = ticket;
    });
    client.on('error', () => {}).on('data', () => client.end());
    await new Promise(resolve => client.once('close', resolve));
    found.push((await verdict)[0].replace('the certificate of the client is refused: ', ''));
  }
  return found;
}

for (const driver of tlsDrivers) {
  suite(`${driver.name}: verdicts`, { skip: driver.missing }, async () => {
    if (driver.missing !== false) return;
    const { ca, server, sign, revoke } = await testCertificates();
    const [good, revoked, expired] = [
      await sign('good'),
      await sign('bad'),
      await sign('old', [], -1),
    ];
    const stranger = (await testCertificates()).server;
    const certificates = [server, await sign('second', ['DNS:second.example'])];
    const crl = [await revoke([revoked])];

    for (const requestClientCert of [true, 'optional'] as const) {
      for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] as const) {
        test(`${maxVersion}, certificate ${requestClientCert}: for each name, new or resumed`, async t => {
          const { events, port } = await serve(t, driver, {
            certificates,
            ca,
            crl,
            requestClientCert,
          });
          const cases = [
            [good, 'CN=good'],
            [revoked, 'CERT_REVOKED'],
            [expired, 'CERT_HAS_EXPIRED'],
            [stranger, 'UNABLE_TO_VERIFY_LEAF_SIGNATURE'],
            [{}, requestClientCert === true ? 'UNABLE_TO_GET_ISSUER_CERT' : 'anonymous'],
          ] as const;
          for (const servername of [undefined, 'second.example']) {
            for (const [own, expected] of cases) {
              const found = await verdicts(events, { port, ca, maxVersion, servername, ...own });
              deepEqual(found, [expected, expected]);
            }
          }
        });
      }
    }

    test("without `ca`, a private authority's client is refused", async t => {
      const { events, port } = await serve(t, driver, { certificates, requestClientCert: true });
      const found = await verdicts(events, { port, ca, ...good });
      deepEqual(found, ['SELF_SIGNED_CERT_IN_CHAIN', 'SELF_SIGNED_CERT_IN_CHAIN']);
    });

    test('refuses TLS 1.2 if the minimum is 1.3', async t => {
      const { events, port } = await serve(t, driver, { certificates, minVersion: 'TLSv1.3' });
      match(
        (await verdicts(events, { port, ca, maxVersion: 'TLSv1.2' }))[0],
        /unsupported protocol/,
      );
    });
  });

  suite(`${driver.name}: records`, { skip: driver.missing }, async () => {
    if (driver.missing !== false) return;
    const { ca, server } = await testCertificates();
    const tls = { certificates: [server] };

    test('delivers data and close_notify that arrive with the end of the handshake', async t => {
      const { events, port } = await serve(t, driver, tls);
      let sent: Socket | undefined;
      const socket = wire(port, (bytes, raw) => {
        raw.write(bytes);
        if (sent === undefined) raw.cork();
        sent = raw;
      });
      const client = connectSecure({ socket, ca, servername: 'localhost' }, () =>
        client.end('early'),
      );
      client.on('error', () => {}).on('finish', () => sent?.uncork());
      deepEqual(await once(events, 'closed'), ['early']);
      client.destroy();
    });

    test('a damaged record is not delivered', async t => {
      const { events, port } = await serve(t, driver, tls);
      let isDamaging = false;
      const socket = wire(port, (bytes, raw) => {
        if (isDamaging) bytes[bytes.length - 1] ^= 1;
        if (isDamaging) raw.end(bytes);
        else raw.write(bytes);
      });
      const client = connectSecure({ socket, ca, servername: 'localhost' }).on('error', () => {});
      client.write('good');
      await once(client, 'data');
      isDamaging = true;
      client.write('bad');
      deepEqual(await once(events, 'closed'), ['good']);
      client.destroy();
    });

    test('serves a client after many damaged handshakes during reloads', async t => {
      const { listener, port } = await serve(t, driver, tls);
      const random = new SeededRandom(1);
      const damaged = (): Promise<unknown> => {
        const socket = wire(port, (bytes, raw) => {
          if (random.chance(1 / 10)) listener.updateSecureContext(tls);
          if (random.chance(1 / 2)) return void raw.write(bytes);
          bytes[random.int(0, bytes.length - 1)] ^= random.int(1, 255);
          raw.end(bytes, () => raw.destroy());
        });
        const client = connectSecure({ socket, ca, servername: 'localhost' }, () =>
          client.destroy(),
        );
        return new Promise(resolve => client.on('error', () => {}).once('close', resolve));
      };
      await Promise.all(Array.from({ length: 100 }, damaged));
      const client = connectSecure({ host, port, ca });
      client.write('still here');
      equal(String(await once(client, 'data')), 'still here');
      client.destroy();
    });

    test('closing the listener ends the handshakes that are being computed', async t => {
      const { events, listener, port } = await serve(t, driver, tls);
      const closed = Array.from({ length: 40 }, () => {
        const client = connectSecure({ host, port, ca }, () => client.end()).resume();
        return new Promise(resolve => client.on('error', () => {}).once('close', resolve));
      });
      deepEqual(await once(events, 'verdict'), ['anonymous']);
      await listener.close();
      await Promise.all(closed);
    });
  });
}
