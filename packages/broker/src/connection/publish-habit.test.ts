import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { QoS } from '@godwit/protocol';
import { PublishHabit } from './publish-habit.ts';

/** The story of a client that sends a burst, and then reacts to each acknowledgement in 3 ms. */
const steady = `q1 q1${' ack 3 q1'.repeat(17)}${' ack 3 q1!'.repeat(30)}`;

/**
 * In a story, a number is a pause in milliseconds, `ack` acknowledges all messages, and `get` is a
 * delivery. `q0` to `q2` are messages with that QoS, followed by `!` if they must not wait.
 */
const stories = {
  'one message at a time': 'q1 ack 49 q1! ack 50 q1',
  'a full window': 'q1 q1 q1 ack 10 q1 q1 q1!',
  'a window that fills by chance': 'q1 q1 ack 10 q1 ack 10 q1 q1 ack 10 q1 q1!',
  'a message beyond the largest window so far': 'q1 ack 10 q1! q1 ack 10 q1 q1!',
  'a client that has sent ahead': `q1 q1${' ack 2 q1'.repeat(5)}`,
  'four prompt round trips': 'q1 q1 q1 ack q1 q1 ack q1 ack q1 ack 1 q1! 1 q1 ack q1',
  'messages in bulk': `${'q1 '.repeat(15)}q1! q1!`,
  'QoS 2 below the window': 'q2 q2 ack 10 q2! ack 50 q2',
  'QoS 0 after an acknowledgement': 'q1 ack q0 q0',
  'an answer': '100 get 49 q0! q0',
  'a reading long after a command': 'get 50 q1',
  'several answers': 'get get get q1! q1! q1! q1',
  'an answer long after an unrelated message': 'get 50 get q0! q0',
  'an answer among many unrelated messages': `${'get 5 '.repeat(50)}q1! q1`,
  'a responder that sends ahead and answers every third message': `q1 q1${' get get get q0!'.repeat(40)}`,
  'a backend that sends ahead and gets far more than it sends': `q1 q1 ${'get '.repeat(33)}q1 q1!`,
  'a steady client that sends ahead again': `${steady} q1 ack 3 q1 ack 3 q1`,
  'a steady client that rests once': `${steady} ack 900 q1${' ack 3 q1!'.repeat(9)}`,
  'a steady client that turns irregular': `${steady}${' ack 50 q1'.repeat(5)} ack 3 q1`,
  'irregular pauses after a burst': `q1 q1${' ack 8 q1 ack 12 q1'.repeat(30)}`,
};

for (const [name, story] of Object.entries(stories)) {
  test(`which messages must not wait for the pace: ${name}`, () => {
    let [nowMs, unacknowledged] = [0, 0];
    const habit = new PublishHabit({ monotonicMs: () => nowMs }, 0);
    const told = story.split(' ').map(word => {
      if (word.startsWith('q')) {
        const qos = Number(word[1]) as QoS;
        const canPace = habit.notePublish(qos, unacknowledged);
        if (qos > 0) unacknowledged += 1;
        return canPace ? `q${qos}` : `q${qos}!`;
      }
      if (word === 'get') habit.noteDeliveries(1);
      else if (word !== 'ack') nowMs += Number(word);
      else for (; unacknowledged > 0; unacknowledged -= 1) habit.noteAcknowledgement();
      return word;
    });
    assert.equal(told.join(' '), story);
  });
}
