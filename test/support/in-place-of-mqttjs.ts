/** For `node --import`: resolves `mqtt` to our MQTT.js-compatible entry point. */
import { registerHooks } from 'node:module';

const url = import.meta.resolve('@godwit/client/mqttjs');

registerHooks({
  resolve: (specifier, context, next) =>
    specifier === 'mqtt' ? { url, shortCircuit: true } : next(specifier, context),
});
