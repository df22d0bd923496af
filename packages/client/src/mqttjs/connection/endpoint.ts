/** Picks the URL and the transport for each connection attempt of an `MqttClient`. */

import type { Transport } from '../../network/transport.ts';
import { newUrl } from '../../portable.ts';
import { warnOfNodeOptions } from '../node-options.ts';
import { type ConnectOptions, givenOptions } from '../options/options.ts';
import { platform } from '../platform.ts';
import { reporting } from '../reason-error.ts';
import { customWebSocket } from './custom-web-socket.ts';
import { addressOptions, serverUrls } from './server-urls.ts';

/** The servers, or a function that makes a Node stream for each attempt. */
type Target<Host> = readonly URL[] | ((client: Host) => object);

interface EndpointOptions<Host> extends ConnectOptions {
  transformWsUrl?: (url: string, options: ConnectOptions, client: Host) => string;
  createWebsocket?: (url: string, protocols: string[], options: ConnectOptions) => object;
}

export class Endpoint<Host extends { readonly options: EndpointOptions<Host> }> {
  /** The URL of the current attempt. */
  url: URL;
  #attempts = 0;
  readonly #host: Host;
  readonly #target: Target<Host>;

  /** @throws TypeError for an unusable URL */
  constructor(host: Host, target: Target<Host>, protocol: ConnectOptions['protocol']) {
    this.#host = host;
    this.#target = target;
    if (typeof target === 'function') this.url = new URL('mqtt://stream');
    else {
      this.url = target[0];
      // An unusable URL throws here, not in the first attempt.
      platform.transport(target, host.options);
      host.options.defaultProtocol ??= protocol ?? 'mqtt';
      Object.assign(host.options, addressOptions(this.url));
    }
  }

  /** Picks the URL of the next attempt. @param referral where a server sent the client */
  advance(referral: URL | undefined): void {
    if (typeof this.#target === 'function') return;
    const { servers, transformWsUrl } = this.#host.options;
    const urls =
      servers || this.#target.length === 1
        ? serverUrls(givenOptions(this.#host.options))
        : this.#target;
    this.url = referral ?? urls[this.#attempts++ % urls.length];
    if (servers) Object.assign(this.#host.options, addressOptions(this.url));
    if (transformWsUrl && isWebSocket(this.url)) {
      this.url = newUrl(transformWsUrl(this.url.href, this.#host.options, this.#host));
    }
  }

  transport(): Transport {
    const target = this.#target;
    const { createWebsocket: create, forceNativeWebSocket } = this.#host.options;
    if (typeof target === 'function')
      return (_, { signal }) =>
        platform.adopt(
          reporting(() => target(this.#host)),
          signal,
        );
    if (isWebSocket(this.url) && create) {
      return ({ href }, { signal }) =>
        customWebSocket(
          reporting(() => create(href, ['mqtt'], this.#host.options)),
          signal,
        );
    }
    const isNative = isWebSocket(this.url) && forceNativeWebSocket && 'WebSocket' in globalThis;
    if (isNative) warnOfNodeOptions(this.#host.options);
    return isNative
      ? platform.webSocket
      : reporting(() => platform.transport([this.url], this.#host.options));
  }
}

function isWebSocket({ protocol }: URL): boolean {
  return /^wss?:$/.test(protocol);
}
