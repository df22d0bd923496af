/** Names the settings that suit most installations, but are off so that an upgrade changes nothing. */
import type { Config } from '../config.ts';
import { hasAutomaticRechecks, hasRechecks } from '../sections/authenticator-keys.ts';

/** Gives advice on each such setting that has no value yet. */
export function* configAdvice({ auth, authenticators }: Config): Generator<string> {
  if (auth.unavailablePolicy === undefined) {
    yield 'set auth.unavailablePolicy = "close". Otherwise MQTT.js and Zigbee2MQTT never reconnect ' +
      'after a temporary refusal, such as during overload. Write "refuse" to keep the reason codes.';
  }
  for (const [at, one] of authenticators.entries()) {
    if (!hasRechecks(one) || hasAutomaticRechecks(one)) continue;
    yield `add recheck = true to authenticators.${at} (${one.type}). Otherwise a deleted user stays connected ` +
      'after a reload, and a new rule waits for the next login. Write false if passwords are valid only once.';
  }
}
