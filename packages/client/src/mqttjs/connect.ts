/** The ways to a client shaped like that of MQTT.js. */

import { parseUrl } from '../portable.ts';
import { MqttClient } from './mqtt-client.ts';
import { givenOptions, type IClientOptions, serverUrls } from './options.ts';

/**
 * As `connect` of MQTT.js: begins to connect, and returns the client. Without a URL, to where the
 * options say, or to localhost.
 * @throws TypeError, RangeError for options that make no sense, or have no counterpart here
 */
export function connect(
  url?: string | IClientOptions | null,
  options?: IClientOptions | null,
): MqttClient {
  const address = typeof url === 'string' ? url : undefined;
  const given = givenOptions({ ...(typeof url === 'object' && url), ...options });
  if (given.clean === false && !given.clientId) {
    throw new TypeError(
      `Missing clientId for unclean clients: with 'clean: false' the server knows the session by it`,
    );
  }
  return new MqttClient(serverUrls(given, address), { ...userOf(address), ...given });
}

/**
 * As `connect`, and resolves with the client once it is connected.
 * @param allowRetries false rejects after the first attempt, whatever ended it
 * @throws the first 'error'
 */
export function connectAsync(
  url?: string | IClientOptions | null,
  options?: IClientOptions | null,
  allowRetries: boolean = true,
): Promise<MqttClient> {
  const client = connect(url, options);
  return new Promise((resolve, reject) => {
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

/** User name and password may stand in the URL. */
function userOf(address: string | undefined): IClientOptions {
  const { username, password } = (address && parseUrl(address)) || {};
  if (!username) return {};
  return { username: decodeURIComponent(username), password: decodeURIComponent(password ?? '') };
}
