import { doesNotMatch, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { boundMetrics } from '../metrics/broker-metrics.ts';
import type { Alarm } from './alarm.ts';
import { brokerAlarmFields, clusterProblemFields, flowAlarmFields } from './alarm-codes.ts';
import { alarmSubject, factsOfSubject } from './alarm-subject.ts';
import { limitText } from './limit-text.ts';
import { pastText } from './past-text.ts';

test('every alarm is told in the past tense, from the facts that the record keeps', () => {
  for (const [code, fields] of Object.entries({
    ...brokerAlarmFields,
    ...flowAlarmFields,
    ...clusterProblemFields,
  })) {
    const facts = Object.fromEntries([...fields, 'node'].map(field => [field, 'x']));
    const alarm = {
      name: code.split('-')[0],
      code,
      facts,
      message: 'it is so',
      severity: 'warning',
    } as Alarm;
    const text = pastText({ ...alarm, facts: factsOfSubject(`1 ${alarmSubject(alarm)}`) });
    doesNotMatch(text, /\b(is|are|has|does|cannot|undefined)\b|[{}]/, code);
  }
});

test('a name is set off, and an alarm of another version is quoted', () => {
  const alarm = { name: 'flow', code: 'flow-dead-letters', message: 'it is so' };
  equal(pastText({ ...alarm, facts: { flow: 'online' } }), 'flow "online" had dead letters');
  for (const code of [alarm.code, 'newer', undefined])
    equal(pastText({ ...alarm, code }), 'an alarm said: it is so');
});

test('every limit has a sentence of its own', () => {
  // The alarm `memory-full` takes the place of the memory's counters.
  for (const counter of boundMetrics.filter(name => !name.startsWith('memory')))
    doesNotMatch(limitText(counter), /^requests/);
  equal(limitText('clientsFlapping', 1), '1 client was banned for connecting too often');
  equal(limitText('clientsFlapping', 1200), '1,200 clients were banned for connecting too often');
});
