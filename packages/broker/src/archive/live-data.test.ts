import assert from 'node:assert/strict';
import { test } from 'node:test';
import { brokerMark, writeBrokerMark } from '../format/broker-mark.ts';
import { EntryWriter } from '../format/entry-writer.ts';
import { noProgress, writeProgress } from '../format/progress-mark.ts';
import { readerOwner, writeSession } from '../format/session-record.ts';
import { writeWill } from '../format/will-record.ts';
import { encodeMessage } from '../message/encode-message.ts';
import { LiveData } from './live-data.ts';

const content = {
  topic: 't',
  payload: Buffer.from('x'),
  qos: 1,
  retain: false,
  properties: {},
} as const;

/** Session 1, reader 3 with a backlog up to 5, and will 7 are stored, and the marks cover the log up to position 100. */
function storedData(): LiveData {
  const live = new LiveData();
  const into = new Uint8Array(100);
  live.addRow(
    'sessions',
    'a',
    writeSession({ number: 1, expirySeconds: 9, expiresAtMs: 0, owner: null, attributes: '' }),
  );
  const reader = { number: 3, expirySeconds: 9, expiresAtMs: 0, attributes: '' };
  live.addRow('sessions', '$flow/out', writeSession({ ...reader, owner: readerOwner }));
  live.addStream('flow-out', 5);
  const origin = { id: 7, session: 1, account: '' };
  live.addRow('wills', 'a', writeWill({ clientId: 'a', dueAtMs: 0, will: content, origin }));
  const progress = {
    ...noProgress,
    doneUpTo: 1,
    done: [[3, 3]],
    sentUpTo: 3,
    droppedUpTo: 4,
    inboundAt: 100,
  } as const;
  live.addMark(1, into.subarray(0, writeProgress(into, progress)));
  const mark = { retainedUpTo: 100, anchor: { steadyMs: 1, calendarMs: 1 }, accountSeed: 1 };
  live.addMark(brokerMark, into.subarray(0, writeBrokerMark(into, mark)));
  return live;
}

const entries: [title: string, isNeeded: boolean, fields: Record<string, number>][] = [
  ['a delivered message', false, { number: 1 }],
  ['a message in flight', true, { number: 2 }],
  ['a message that was acknowledged early', false, { number: 3 }],
  ['a dropped message', false, { number: 4 }],
  ['a queued message', true, { number: 5 }],
  ['a message of an ended session', false, { number: 5, session: 2 }],
  ["a message in a reader's backlog", false, { number: 5, session: 3 }],
  ["a message after a reader's backlog", true, { number: 6, session: 3 }],
  ['a retained message that the table has', false, { retained: 1 }],
  ['a retained message that the table lacks', true, { retained: 1, position: 101 }],
  ["a QoS 2 message that its publisher's mark covers", false, { inbound: 1 }],
  ["a QoS 2 message after its publisher's mark", true, { inbound: 1, position: 101 }],
  ['a published will that is still stored', true, { will: 7 }],
  ['a published will that is removed', false, { will: 8 }],
];

for (const [title, isNeeded, fields] of entries) {
  test(`a backup ${isNeeded ? 'keeps' : 'leaves out'} the entry of ${title}`, () => {
    const { session = 1, number = 1, position = 100, retained = 0, inbound = 0, will = 0 } = fields;
    const target = {
      session,
      number,
      qos: 1,
      retain: false,
      identifiers: null,
      share: null,
    } as const;
    const writer = new EntryWriter();
    const length = writer.write(
      encodeMessage(content, ''),
      [target],
      1,
      retained === 1,
      inbound,
      1,
      will,
    );
    assert.equal(storedData().needsEntry(position, writer.bytes.subarray(0, length)), isNeeded);
  });
}
