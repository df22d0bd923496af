/** One connection from its first HTTP byte until it is a WebSocket, or is refused (RFC 6455, 4.2). */
import { hash } from 'node:crypto';
import { errorText, warnOnce } from '@godwit/runtime';
import type { ByteStream, StreamHandlers } from '@godwit/transport';
import type { Networks, UpgradeOptions } from '@godwit/transport/node';
import {
  chooseSubprotocol,
  cookiesOf,
  forwardedClient,
  headerBytesMax,
  isForPath,
  noSubprotocol,
} from '@godwit/transport/web-socket-server';
import type { NativeHandshake } from '../native-handshakes.ts';
import type { NativeStream } from '../native-stream.ts';
import { FramedStream } from './framed-stream.ts';
import { parseRequestHead, type RequestHead } from './request-head.ts';

export interface UpgradeRules extends UpgradeOptions {
  /** Like the option of `listenWebSocket`, but it must answer at once. Only `true` admits. */
  readonly allowsOrigin?: (origin: string, host: string, isProved: boolean) => boolean;
}

/** The parts of a listener that its upgrades share. */
export interface UpgradeContext {
  readonly rules: UpgradeRules;
  readonly proxies: Networks;
  readonly onStream: (stream: ByteStream) => void;
}

/** The status line of each refusal, with the headers that it requires. */
const Refusal = {
  malformed: '400 Bad Request',
  version: '400 Bad Request\r\nSec-WebSocket-Version: 13, 8',
  origin: '403 Forbidden',
  path: '404 Not Found',
  method: '405 Method Not Allowed\r\nAllow: GET',
  plainHttp: '426 Upgrade Required\r\nUpgrade: websocket',
  tooLarge: '431 Request Header Fields Too Large',
  failure: '500 Internal Server Error',
} as const;

/** A refusal, and its reason for `onHandshakeError` if it is to be reported. */
type Refused = readonly [status: string, reason?: string];

const notHttp: Refused = [Refusal.malformed, 'Parse Error: not a valid HTTP request'];

const headEnd = '\r\n\r\n';
const acceptSuffix = '258EAFA5-E914-47DA-95CA-C5AB0DC85B11';

export class Upgrade implements StreamHandlers {
  readonly #context: UpgradeContext;
  readonly #stream: NativeStream;
  readonly #pending: NativeHandshake;
  /** The request so far, as Latin-1. */
  #text = '';

  constructor(context: UpgradeContext, stream: NativeStream, pending: NativeHandshake) {
    this.#context = context;
    this.#stream = stream;
    this.#pending = pending;
    pending.closeSocket = () => stream.destroy();
  }

  onData(chunk: Uint8Array): void {
    const before = this.#text.length;
    const size = Math.min(chunk.length, headerBytesMax - before);
    const text = this.#text + Buffer.from(chunk.buffer, chunk.byteOffset, size).toString('latin1');
    const end = text.indexOf(headEnd, before - headEnd.length);
    this.#text = text;
    if (end >= 0) {
      const request = parseRequestHead(text.slice(0, end));
      const refused = request === null ? notHttp : this.#check(request);
      if (refused !== null) this.#refuse(refused);
      else this.#accept(request!, chunk.subarray(end + headEnd.length - before));
    } else if (!/^[A-Z]/.test(text) || text.includes('\n\n', before - 1)) this.#refuse(notHttp);
    else if (text.length === headerBytesMax)
      this.#refuse([Refusal.tooLarge, `Parse Error: more than ${headerBytesMax} bytes of headers`]);
  }

  onEnd(): void {
    this.#pending.close();
  }

  onDrain(): void {}

  onClose(error: Error | null): void {
    if (error === null) this.#pending.close();
    else this.#pending.refuse(error);
  }

  #check({ method, url, headers }: RequestHead): Refused | null {
    const { upgrade, connection = '', origin, host = '' } = headers;
    const isHere = isForPath(url, this.#context.rules.path);
    if (upgrade === undefined || !/(?:^|[\t ,])upgrade(?:$|[\t ,])/i.test(connection)) {
      return [isHere ? Refusal.plainHttp : Refusal.path];
    }
    if (!isHere) return [Refusal.path, 'asked for another path'];
    const refused = origin === undefined ? null : this.#checkOrigin(origin, host);
    if (refused !== null) return refused;
    if (chooseSubprotocol(headers) === undefined) return [Refusal.malformed, noSubprotocol];
    if (method !== 'GET') return [Refusal.method];
    const isKey = /^[+/0-9A-Za-z]{22}==$/.test(headers['sec-websocket-key'] ?? '');
    if (!isKey || upgrade.toLowerCase() !== 'websocket') return [Refusal.malformed];
    const version = headers['sec-websocket-version'];
    return version === '13' || version === '8' ? null : [Refusal.version];
  }

  #checkOrigin(origin: string, host: string): Refused | null {
    const { rules, proxies } = this.#context;
    if (rules.allowsOrigin === undefined) return null;
    const isProved = this.#stream.kind === 'tls' || proxies.has(this.#stream.remoteAddress);
    try {
      if (rules.allowsOrigin(origin, host, isProved) === true) return null;
      return [Refusal.origin, `a page of ${origin} may not connect`];
    } catch (error) {
      warnOnce(rules, 'the WebSocket handshake', error);
      return [Refusal.failure, `the WebSocket handshake failed: ${errorText(error)}`];
    }
  }

  #accept({ url, headers }: RequestHead, early: Uint8Array): void {
    if (!this.#pending.finish()) return;
    const { rules, proxies, onStream } = this.#context;
    const stream = this.#stream;
    const accept = hash('sha1', headers['sec-websocket-key'] + acceptSuffix, 'base64');
    this.#answer(
      '101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n' +
        `Sec-WebSocket-Accept: ${accept}\r\nSec-WebSocket-Protocol: ${chooseSubprotocol(headers)}`,
    );
    const peer = { remoteAddress: stream.remoteAddress, remotePort: stream.remotePort };
    const forwarded = forwardedClient(headers, peer, proxies);
    // An address that is a slice of the request's text would keep all of that text in memory.
    const client = forwarded === peer ? peer : structuredClone(forwarded);
    const request = { url, headers, cookies: cookiesOf(headers.cookie) };
    stream.handOver(early, () =>
      onStream(new FramedStream(stream, client, request, rules.messageBytesMax)),
    );
  }

  /** The handshake's deadline stays in force, for a peer that does not close. */
  #refuse([status, reason]: Refused): void {
    this.#answer(`${status}\r\nConnection: close\r\nContent-Length: 0`);
    this.#stream.end();
    this.#pending.report(reason === undefined ? null : new Error(reason));
  }

  #answer(head: string): void {
    this.#stream.write(Buffer.from(`HTTP/1.1 ${head}${headEnd}`, 'latin1'));
  }
}
