/** Another MQTT broker as a remote. A place is a topic, or for a source a topic filter. */
import { isValidTopicName, parseTopicFilter } from '@godwit/protocol';
import type { RemoteKind } from '../remote.ts';
import { checkUrl, oneOf, wholeNumber } from '../url-options.ts';

export const mqttKind: RemoteKind = {
  schemes: ['mqtt', 'mqtts', 'ws', 'wss'],
  urlFault: url =>
    checkUrl(url, {
      version: oneOf('5', '5.0', '3.1.1', '3.1'),
      qos: oneOf('0', '1', '2'),
      keepAlive: wholeNumber(1, 65_535),
      cleanSession: oneOf('true', 'false'),
      exactId: oneOf('true', 'false'),
      retain: oneOf('true', 'false'),
      stateTopic: { expected: 'a topic without wildcards', accepts: isValidTopicName },
    }),
  fault(place, as) {
    if (as === 'source') return parseTopicFilter(place) ? null : 'expected a topic filter';
    return isValidTopicName(place) ? null : 'expected a topic without wildcards';
  },
  carriesProperties: url => !url.searchParams.get('version')?.startsWith('3'),
  openTarget: async (...args) => (await import('./mqtt-target.ts')).MqttTarget.open(...args),
  openSource: async (...args) => (await import('./mqtt-source.ts')).openMqttSource(...args),
  removeSource: async (remote, _place, flow) =>
    (await import('./mqtt-source.ts')).endMqttSession(remote, flow),
};
