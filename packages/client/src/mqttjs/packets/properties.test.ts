/** Properties have the shapes that programs for MQTT.js expect. */
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { copyProperties, mqttJsProperties } from './properties.ts';

test('a repeated property becomes a list, and a flag becomes a boolean', () => {
  for (const [received, expected] of [
    [{ contentType: undefined }, undefined],
    [{ subscriptionIdentifiers: [1] }, { subscriptionIdentifier: 1 }],
    [{ subscriptionIdentifiers: [1, 2] }, { subscriptionIdentifier: [1, 2] }],
    [
      { payloadFormatIndicator: 1, contentType: 'a' },
      { payloadFormatIndicator: true, contentType: 'a' },
    ],
    [
      {
        userProperties: [
          ['a', '1'],
          ['b', '2'],
          ['a', '3'],
        ],
      },
      { userProperties: { a: ['1', '3'], b: '2' } },
    ],
  ] as const)
    deepEqual(mqttJsProperties(received), expected);
});

test('a program may reuse its buffers and lists once the properties are copied', () => {
  const own = { correlationData: Buffer.of(1), userProperties: { a: ['1'] } };
  const copy = copyProperties(own);
  own.correlationData.fill(0);
  own.userProperties.a.pop();
  deepEqual([copy.correlationData![0], copy.userProperties], [1, { a: ['1'] }]);
});
