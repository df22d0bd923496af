import { strict as assert } from 'node:assert';
import { once } from 'node:events';
import { connect } from 'node:net';
import { suite, test } from 'node:test';
import { connect as connectSecure } from 'node:tls';
import { Fixture } from '@godwit/testkit/fixture';
import type { ByteStream } from '@godwit/transport';
import { byteStreamContract, type StreamPair } from '@godwit/transport/contract';
import type { TlsServerOptions } from '@godwit/transport/node';
import { connectTls, type TlsClientOptions, type TlsListener } from '@godwit/transport/node';
import { testCertificates } from '@godwit/transport/test-certificates';
import { tlsDrivers } from './tls-drivers.ts';

const host = '127.0.0.1';

function closePair({ near, far, close }: StreamPair): Promise<void> {
  near.destroy();
  far.destroy();
  return close();
}

for (const { name, listenTls, missing } of tlsDrivers) {
  suite(name, { skip: missing }, async () => {
    if (missing !== false) return;
    const { ca, server, sign } = await testCertificates();
    const tls: TlsServerOptions = { certificates: [server] };

    async function tlsPair(
      serverOptions: Partial<TlsServerOptions> = {},
      clientOptions: TlsClientOptions = {},
    ): Promise<StreamPair> {
      const accepted = Promise.withResolvers<ByteStream>();
      const options = { host, port: 0, tls: { ...tls, ...serverOptions } };
      const listener = await listenTls(options, accepted.resolve);
      const { port } = listener;
      const near = await connectTls({ host, port, tls: { ca, ...clientOptions } });
      return { near, far: await accepted.promise, close: () => listener.close() };
    }

    byteStreamContract('tls, from the client', tlsPair);
    byteStreamContract('tls, from the server', async () => {
      const { near, far, close } = await tlsPair();
      return { near: far, far: near, close };
    });

    async function commonNameSeen(listener: TlsListener, serverName: string): Promise<unknown> {
      const { port } = listener;
      const stream = await connectTls({ host, port, tls: { ca, serverName } });
      stream.destroy();
      return stream.peerCertificate?.commonName;
    }

    test('knows its peers', async t => {
      const fixture = new Fixture(t);
      const { near, far } = fixture.own(await tlsPair(), closePair);
      assert.deepEqual([near.kind, far.kind], ['tls', 'tls']);
      assert.equal(far.remoteAddress, host);
      assert.equal(far.peerCertificate, undefined);
      const names = ['DNS:localhost', 'IP Address:127.0.0.1'];
      assert.deepEqual(near.peerCertificate?.subjectAltNames, names);
    });

    test('shows the certificate of a client, when it is trusted', async t => {
      const fixture = new Fixture(t);
      const device = await sign('device-7', ['URI:urn:device:7', 'DNS:device-7.example']);
      const strangers = await testCertificates();
      const asked = { requestClientCert: true, ca };
      const trusted = fixture.own(await tlsPair(asked, device), closePair);
      const { subject, commonName, subjectAltNames, fingerprint256 } =
        trusted.far.peerCertificate ?? {};
      assert.equal(subject, 'CN=device-7');
      assert.equal(commonName, 'device-7');
      assert.deepEqual(subjectAltNames, ['URI:urn:device:7', 'DNS:device-7.example']);
      assert.match(fingerprint256 ?? '', /^([0-9A-F]{2}:){31}[0-9A-F]{2}$/);
      const untrusted = fixture.own(
        await tlsPair({ ...asked, rejectUnauthorized: false }, strangers.server),
        closePair,
      );
      assert.equal(untrusted.far.peerCertificate, undefined);
    });

    test('a handshake that fails costs its own connection only', async t => {
      const fixture = new Fixture(t);
      const accepted = Promise.withResolvers<ByteStream>();
      const addresses: string[] = [];
      const onHandshakeError = (_error: Error, address: string): void => {
        addresses.push(address);
      };
      const strict = { ...tls, requestClientCert: true, ca };
      const options = { host, port: 0, tls: strict, onHandshakeError };
      const listener = fixture.own(await listenTls(options, accepted.resolve));
      const { port } = listener;
      const plain = connect(port, host).resume();
      fixture.defer(() => plain.destroy());
      plain.on('error', () => {});
      plain.write('GET / HTTP/1.1\r\n\r\n');
      await once(plain, 'close');
      assert.deepEqual(addresses, [host]);
      await assert.rejects(connectTls({ host, port }), { code: 'SELF_SIGNED_CERT_IN_CHAIN' });
      const old = connectSecure({ host, port, ca, maxVersion: 'TLSv1.1', minVersion: 'TLSv1' });
      await assert.rejects(once(old, 'secureConnect'));
      const near = await connectTls({ host, port, tls: { ca, ...(await sign('late')) } });
      fixture.defer(() => near.destroy());
      const far = await accepted.promise;
      fixture.defer(() => far.destroy());
    });

    test('refuses a client without a certificate where one is asked for', async t => {
      const fixture = new Fixture(t);
      const listener = fixture.own(
        await listenTls({ host, port: 0, tls: { ...tls, requestClientCert: true, ca } }, () =>
          assert.fail('was let in'),
        ),
      );
      // With TLS 1.3 the client is done before the server looks at its certificate.
      const stream = await connectTls({ host, port: listener.port, tls: { ca } });
      fixture.defer(() => stream.destroy());
      await new Promise<Error | null>(onClose => {
        stream.open({ onData() {}, onEnd: () => stream.end(), onDrain() {}, onClose });
      });
    });

    test('a client that does not begin is closed', async t => {
      const fixture = new Fixture(t);
      const errors: string[] = [];
      const onHandshakeError = ({ message }: Error): void => void errors.push(message);
      const listener = fixture.own(
        await listenTls({ host, port: 0, tls, handshakeTimeoutMs: 20, onHandshakeError }, () =>
          assert.fail('was let in'),
        ),
      );
      const silent = connect(listener.port, host).resume();
      fixture.defer(() => silent.destroy());
      const closed = once(silent, 'close');
      await closed;
      assert.deepEqual(errors, ['had not finished after 20 ms']);
    });

    test('prefers the ALPN name mqtt, and serves a client that offers only another', async t => {
      const fixture = new Fixture(t);
      const { near, far, close } = await tlsPair();
      near.destroy();
      far.destroy();
      await close();
      const listener = fixture.own(
        await listenTls({ host, port: 0, tls }, stream => stream.destroy()),
      );
      const { port } = listener;
      const asking = connectSecure({ host, port, ca, ALPNProtocols: ['mqtt'] });
      fixture.defer(() => asking.destroy());
      asking.on('error', () => {});
      await once(asking, 'secureConnect');
      assert.equal(asking.alpnProtocol, 'mqtt');
      asking.destroy();
      const other = connectSecure({ host, port, ca, ALPNProtocols: ['x-amzn-mqtt-ca'] });
      fixture.defer(() => other.destroy());
      other.on('error', () => {});
      await once(other, 'secureConnect');
      assert.equal(other.alpnProtocol, 'x-amzn-mqtt-ca');
      other.destroy();
    });

    test('shows the certificate for the name that is asked for, and others after an update', async t => {
      const fixture = new Fixture(t);
      const wild = await sign('wild', ['DNS:*.example.com']);
      const renewed = await sign('renewed', ['DNS:localhost']);
      const streams: ByteStream[] = [];
      const listener = fixture.own(
        await listenTls({ host, port: 0, tls: { certificates: [server, wild] } }, stream =>
          streams.push(fixture.own(stream, () => stream.destroy())),
        ),
      );
      assert.equal(await commonNameSeen(listener, 'a.example.com'), 'wild');
      assert.equal(await commonNameSeen(listener, 'localhost'), 'localhost');
      const stays = await connectTls({ host, port: listener.port, tls: { ca } });
      fixture.defer(() => stays.destroy());
      const broken = { certificates: [{ ...renewed, key: wild.key }] };
      assert.throws(() => listener.updateSecureContext(broken), /key values mismatch/);
      assert.throws(() => listener.updateSecureContext({ certificates: [] }), RangeError);
      assert.equal(await commonNameSeen(listener, 'localhost'), 'localhost');
      listener.updateSecureContext({ certificates: [renewed] });
      assert.equal(await commonNameSeen(listener, 'localhost'), 'renewed');
      const received = new Promise<number>(resolve => {
        stays.open({ onData: chunk => resolve(chunk[0]), onEnd() {}, onDrain() {}, onClose() {} });
      });
      for (const stream of streams) stream.write(Uint8Array.of(7));
      assert.equal(await received, 7);
      stays.destroy();
      for (const stream of streams) stream.destroy();
    });
  });
}
