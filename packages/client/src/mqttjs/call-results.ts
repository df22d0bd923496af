/** Reports the results of calls as MQTT.js does: with its errors, to callbacks or as events. */
import { soon } from '../call.ts';
import type { MqttClientEventCallbacks } from './callbacks.ts';
import type { Emitter } from './emitter.ts';
import { type ConnectOptions, defaults } from './options/options.ts';
import { isForCallbackOnly, refusedPackets, toMqttJsError } from './reason-error.ts';

/** The part of an `MqttClient` that reports errors. */
export interface ErrorHost extends Emitter<MqttClientEventCallbacks> {
  readonly options: ConnectOptions;
}

export function mqttJsError({ options }: ErrorHost, error: Error): Error {
  return toMqttJsError(error, options.protocolVersion ?? defaults.protocolVersion);
}

export function withMqttJsErrors<T>(host: ErrorHost, promise: Promise<T>): Promise<T> {
  return promise.catch(error => {
    throw mqttJsError(host, error);
  });
}

/** Passes the result to `done`. Without `done`, an error becomes an event. Returns `host`. */
export function callBack<Host extends ErrorHost, T>(
  host: Host,
  promise: Promise<T>,
  done?: (error?: Error, value?: NoInfer<T>) => void,
): Host {
  promise.then(
    value => soon(() => done?.(undefined, value)),
    error => {
      if (done === undefined && !isForCallbackOnly(error))
        host.emit('error', mqttJsError(host, error));
      else soon(() => done?.(mqttJsError(host, error), refusedPackets.get(error) as T | undefined));
    },
  );
  return host;
}
