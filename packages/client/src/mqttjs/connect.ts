/** The functions that create an MQTT.js-compatible client. */

import { serverUrls, withUrl } from './connection/server-urls.ts';
import { type IClientOptions, MqttClient } from './mqtt-client.ts';
import { givenOptions } from './options/options.ts';

/**
 * Starts connecting and returns the client. Without a URL it uses the address in the options, or
 * localhost.
 * @throws TypeError, RangeError for invalid or unsupported options
 */
export function connect(
  url?: string | URL | IClientOptions | null,
  options?: IClientOptions | null,
): MqttClient {
  const isUrl = typeof url === 'string' || url instanceof URL;
  const given = withUrl(
    givenOptions({ ...(!isUrl && url), ...options }),
    isUrl ? String(url) : undefined,
  );
  if (given.clean === false && !given.clientId) {
    throw new TypeError('Missing clientId for unclean clients');
  }
  return new MqttClient(serverUrls(given), given, options ?? ((!isUrl && url) || given));
}

/**
 * Like `connect`, but resolves with the client once it is connected.
 * @param allowRetries false rejects if the first attempt fails for any reason
 * @throws the error of the first 'error' event
 */
export function connectAsync(
  url?: string | URL | IClientOptions | null,
  options?: IClientOptions | null,
  allowRetries: boolean = true,
): Promise<MqttClient> {
  return new Promise((resolve, reject) => {
    const client = connect(url, options);
    const stop = (): void => {
      client.off('connect', succeed).off('error', fail).off('close', onClose);
    };
    const succeed = (): void => {
      stop();
      resolve(client);
    };
    const fail = (error: Error): void => {
      stop();
      reject(error);
      void client.endAsync(true);
    };
    const onClose = (): void => {
      if (!allowRetries || !client.reconnecting) fail(new Error("Couldn't connect to server"));
    };
    client.on('connect', succeed).on('error', fail).on('close', onClose);
  });
}
