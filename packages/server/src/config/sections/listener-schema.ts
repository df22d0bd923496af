/** The keys of all listener types. `listener-rules.ts` checks their combinations. */
import { ackLevels } from '@godwit/broker';
import { z } from 'zod';
import {
  type CertificateConfig,
  defaultListener,
  defaultPorts,
  defaultWebSocketPath,
  type ListenerConfig,
  listenerTypes,
  pathLengthMax,
  portMax,
  tcpDrivers,
} from '../config.ts';

const backlogMax = 65_535;
/** File descriptors 0 to 2 are standard input, output and error. */
const fdMin = 3;
const fdMax = 1_023;
const hostLengthMax = 253;
const originsMax = 256;
const certificatesMax = 64;
const messageBytesMax = 268_435_460;
const networksMax = 256;
const networkLengthMax = 64;
const handshakesMax = 1_000_000;
const handshakeMsMax = 600_000;
const listsMax = 64;
const connectionsMax = 10_000_000;
const connectsPerSecondMax = 1_000_000;

function text(lengthMax: number): z.ZodString {
  return z.string().min(1).max(lengthMax);
}

const file = text(pathLengthMax);

const certificate: z.ZodType<CertificateConfig> = z.strictObject({
  cert: file.describe('File of a certificate, in PEM.'),
  key: file.describe('File of its key, in PEM.'),
  ocspResponse: file.optional().describe('File of an OCSP response about it, in DER.'),
});

const accessKeys = {
  name: text(255)
    .optional()
    .describe(
      'A unique name, for `listeners` of an authenticator and for the log. Removing a name at a ' +
        'reload disconnects the clients of that listener.',
    ),
  allowAnonymous: z
    .enum(['loopback', 'always', 'never'])
    .optional()
    .describe('With `name`: replaces `auth.allowAnonymous` on this listener.'),
  aclFile: file.optional().describe('With `name`: rules in TOML that replace `[acl]` here.'),
  mosquittoAclFile: file.optional().describe('Instead of `aclFile`: an `acl_file` of Mosquitto.'),
  protocolVersions: z
    .array(z.int().min(3).max(5))
    .min(1)
    .max(3)
    .optional()
    .describe('Accepted versions: 3 (MQTT 3.1), 4 (3.1.1), 5. Others get 0x84. Default: all.'),
  allowEmptyClientId: z
    .boolean()
    .optional()
    .describe('If false, an empty client identifier is refused with 0x85. Default: true.'),
  assignedClientIdPrefix: text(255)
    .optional()
    .describe('Start of the client identifiers that the broker assigns. Default: `godwit-`.'),
  requiredClientIdPrefix: text(255)
    .optional()
    .describe('Every client identifier, also an assigned one, must start with this, or gets 0x87.'),
  mountPoint: text(255)
    .optional()
    .describe(
      'Confines clients to the topics with this prefix, such as `tenant/`. Clients do not see ' +
        'the prefix; access rules do. A level may name a verified attribute: `tenants/$' +
        '{tenant}/`.',
    ),
  usernameAsClientId: z
    .boolean()
    .optional()
    .describe('The user name replaces the client identifier; a client without a name gets 0x87.'),
};

export const listener: z.ZodType<ListenerConfig> = z
  .strictObject({
    type: z
      .enum(listenerTypes)
      .default(defaultListener.type)
      .describe(
        'The protocol: MQTT over TCP (`mqtt`), TLS (`mqtts`), WebSocket (`ws`), WebSocket ' +
          'over TLS (`wss`) or a Unix socket (`unix`).',
      ),
    host: text(hostLengthMax)
      .default(defaultListener.host)
      .describe(
        'Not for `unix`. Address or name to listen on. `127.0.0.1` is reached from this machine ' +
          'only; `0.0.0.0` is every IPv4 address of the machine, `::` every address.',
      ),
    port: z
      .int()
      .min(0)
      .max(portMax)
      .optional()
      .describe(
        'Not for `unix`. TCP port; 0 lets the system choose one. If not given ' +
          `${defaultPorts.mqtt} for \`mqtt\`, ${defaultPorts.mqtts} for \`mqtts\`, ` +
          `${defaultPorts.ws} for \`ws\`, ${defaultPorts.wss} for \`wss\`.`,
      ),
    fd: z
      .int()
      .min(fdMin)
      .max(fdMax)
      .optional()
      .describe(
        'Not for `unix`. File descriptor of an already listening socket; `host` and `port` ' +
          'are then ignored. systemd numbers the sockets of a socket unit from 3. If a reload ' +
          'closes the socket, only a restart brings it back.',
      ),
    ipv6Only: z
      .boolean()
      .optional()
      .describe('With host `::`: accept no IPv4. Uses the driver `node`. Default: false.'),
    ...accessKeys,
    backlog: z
      .int()
      .min(1)
      .max(backlogMax)
      .default(defaultListener.backlog)
      .describe('Connections that may wait to be accepted; the system may lower this.'),
    driver: z
      .enum(tcpDrivers)
      .optional()
      .describe(
        'For all types but `unix`: `native` costs less for each connection and message, and ' +
          'needs `@godwit/transport-linux` with a binary for this system; `node` works ' +
          'everywhere; `auto`, if not given, is `native` where that is possible.',
      ),
    proxyProtocol: z
      .array(text(networkLengthMax))
      .min(1)
      .max(networksMax)
      .optional()
      .describe(
        'Addresses or networks (`10.0.0.0/8`) of trusted proxies. Their connections must ' +
          'begin with a PROXY header (version 1 or 2), which supplies the client’s address. ' +
          'Connections from elsewhere are closed. On a `unix` listener, any list makes every ' +
          'peer a proxy.',
      ),
    handshakeTimeoutMs: z
      .int()
      .min(100)
      .max(handshakeMsMax)
      .optional()
      .describe(
        'Total milliseconds allowed for the PROXY header, TLS handshake and WebSocket ' +
          'request. A slower connection is closed. Default: 10_000.',
      ),
    handshakesMax: z
      .int()
      .min(1)
      .max(handshakesMax)
      .optional()
      .describe(
        'Maximum unfinished handshakes. At the limit, a new connection closes the oldest. ' +
          'Default: 4_096.',
      ),
    path: text(pathLengthMax)
      .optional()
      .describe(
        `For \`ws\` and \`wss\`: path of the URL, \`${defaultWebSocketPath}\` if not given; ` +
          '`*` is any path. For `unix`: file of the socket.',
      ),
    mode: z
      .enum(['600', '660', '666'])
      .optional()
      .describe(
        'For `unix`: the socket’s permissions: the broker’s user, also its group, or ' +
          'everybody. Default: set by the umask.',
      ),
    origins: z
      .array(text(hostLengthMax))
      .min(1)
      .max(originsMax)
      .optional()
      .describe(
        'For `ws` and `wss`: allowed browser origins, such as `https://app.example.com`; `*` ' +
          'allows all. Pages from this machine, or from the broker’s own address and port, are ' +
          'always allowed; others are refused with 403. Without TLS or `forwardedFor`, list the ' +
          'broker’s host name too, as `http://broker.example:8080`: Paho sends it as its origin. ' +
          'Clients that send no origin are not checked.',
      ),
    forwardedFor: z
      .array(text(networkLengthMax))
      .min(1)
      .max(networksMax)
      .optional()
      .describe(
        'For `ws` and `wss`: addresses or networks (`10.0.0.0/8`) of the HTTP proxies whose ' +
          '`X-Forwarded-For` header is trusted. The header is not trusted from anyone else.',
      ),
    messageBytesMax: z
      .int()
      .min(1024)
      .max(messageBytesMax)
      .optional()
      .describe(
        'For `ws` and `wss`: bytes of one WebSocket message; by default `limits.packetBytesMax` ' +
          'plus 1 MiB. A lower value is announced to clients of 5.0 as Maximum Packet Size. A ' +
          'larger message is logged and closes the connection with 1009. Before CONNECT the ' +
          'limit is twice `limits.connectBytesMax`.',
      ),
    cert: file
      .optional()
      .describe(
        'For `mqtts` and `wss`: PEM file with the certificate, followed by its intermediate ' +
          'certificates.',
      ),
    key: file.optional().describe('For `mqtts` and `wss`: PEM file with the private key.'),
    ocspResponse: file
      .optional()
      .describe(
        'For `mqtts` and `wss`: DER file with an OCSP response, stapled as it is for clients ' +
          'that ask. The broker does not renew it.',
      ),
    moreCertificates: z
      .array(certificate)
      .min(1)
      .max(certificatesMax)
      .optional()
      .describe(
        'For `mqtts` and `wss`: tables of `cert`, `key` and `ocspResponse`. A client gets the ' +
          'first certificate that is valid for the name it asks for, `cert` where none is.',
      ),
    ca: file
      .optional()
      .describe(
        'For `mqtts` and `wss`: PEM file with the CAs trusted to sign client certificates. ' +
          'Clients are asked for a certificate, and refused if they present an untrusted one.',
      ),
    caFolder: file
      .optional()
      .describe(
        'Beside or instead of `ca`: a folder of CA certificates. Only files with the names that ' +
          '`openssl rehash` gives count.',
      ),
    crl: z
      .array(file)
      .min(1)
      .max(listsMax)
      .optional()
      .describe(
        'For `mqtts` and `wss`, with `ca`: PEM files with certificate revocation lists. Every ' +
          'CA in a client’s chain needs an unexpired list, or its certificates are refused.',
      ),
    requireClientCert: z
      .boolean()
      .optional()
      .describe(
        'For `mqtts` and `wss`: whether clients must show a certificate that `ca` has signed; ' +
          'false if not given.',
      ),
    minVersion: z
      .enum(['TLSv1.2', 'TLSv1.3'])
      .optional()
      .describe('For `mqtts` and `wss`: the oldest TLS version allowed, `TLSv1.2` if not given.'),
    connectionsMax: z
      .int()
      .min(1)
      .max(connectionsMax)
      .optional()
      .describe(
        'Maximum open connections on this listener. Further ones are closed without an answer ' +
          '(`connectionsRefusedListener`). Default: no separate limit.',
      ),
    connectsPerSecond: z
      .int()
      .min(1)
      .max(connectsPerSecondMax)
      .optional()
      .describe(
        'Maximum new connections per second on this listener. Further ones are refused with ' +
          '0x9F (`connectsRefusedRate`). Default: no separate limit.',
      ),
    ack: z.enum(ackLevels).optional().describe('Overrides `storage.ack` on this listener.'),
    ciphers: text(pathLengthMax)
      .optional()
      .describe(
        'For `mqtts` and `wss`: ciphers in the notation of OpenSSL, instead of those of Node.',
      ),
    curves: text(pathLengthMax)
      .optional()
      .describe(
        'For `mqtts` and `wss`: groups for the key exchange, as `X25519:P-256`, instead of those ' +
          'of OpenSSL.',
      ),
  })
  .transform(found => ({ ...found, port: found.port ?? defaultPorts[found.type] }))
  .describe('One place where clients connect.');
