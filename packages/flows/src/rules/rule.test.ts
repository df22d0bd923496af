import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { kindOf } from '../remotes/kinds.ts';
import { Rule, type RuleTexts } from './rule.ts';
import type { FlowMessage } from './variables.ts';

/** Returns `PLACE PAYLOAD`, or `RESULT: REASON`. */
function apply(
  texts: Partial<RuleTexts>,
  payload: string,
  rest: Partial<FlowMessage> = {},
  scheme = '',
): string {
  const message = { topic: 'site/a', qos: 1, retain: false, properties: {}, timeMs: 1000 } as const;
  const rule = new Rule({ to: 'out', ...texts }, kindOf(scheme) ?? null);
  const verdict = rule.apply({ ...message, payload: Buffer.from(payload), ...rest });
  if (verdict.result !== 'sent') return `${verdict.result}: ${verdict.reason}`;
  return `${verdict.place} ${Buffer.from(verdict.payload)}`;
}

describe('the condition of a rule', () => {
  const hot = { when: 'payload.value > 80' };

  it('filters only by a false result or a field that whole JSON lacks', () => {
    assert.equal(apply(hot, '{"value": 85}'), 'out {"value": 85}');
    assert.equal(apply(hot, '{"value": 80}'), 'filtered: when: is false');
    assert.equal(apply(hot, '{"valve": 90}'), 'filtered: when: payload.value is missing');
    assert.equal(apply({ when: 'user.a == "b"' }, 'x'), 'filtered: when: user.a is missing');
  });

  it('makes a dead letter of cut-off JSON and of wrong types', () => {
    for (const when of [
      hot.when,
      'has(payload.value)',
      'payload.?value.orValue(0) > 80',
      'payload["value"] > 1',
    ]) {
      for (const payload of ['{"value": 8', '85', '[85]', 'null', '']) {
        assert.equal(apply({ when }, payload), 'dead: when: the payload is not a JSON object');
      }
    }
    for (const value of ['"85"', '"85,5"', 'null']) {
      assert.match(apply(hot, `{"value": ${value}}`), /^dead: when: wrong types: \w+ > int/);
    }
    assert.match(apply({ when: 'payload.a' }, '{"a": 1}'), /^dead: .* not true or false/);
  });

  it('reads plain numbers and texts, and may test the type itself', () => {
    assert.equal(apply({ when: 'payload > 80' }, '85'), 'out 85');
    assert.equal(apply({ when: 'payload == "on"' }, 'on'), 'out on');
    assert.match(apply({ when: 'type(payload) == map && payload.a == 1' }, 'on'), /^filtered/);
    assert.match(apply({ when: 'topic == "b" && payload.a == 1' }, 'on'), /^filtered/);
  });

  it('passes a deletion only to a target that keeps latest values', () => {
    const rule = { ...hot, payload: 'payload.value' };
    assert.equal(apply({ ...rule, to: 'r:hash/h' }, '', { retain: true }, 'redis'), 'hash/h ');
    assert.match(apply({ ...rule, to: 'r:/x' }, '', { retain: true }, 'http'), /^filtered/);
  });
});

describe('the payload of a rule', () => {
  for (const [expression, payload, expected] of [
    [
      '{"t": time, "s": topic.split("/")[1], "q": qos}',
      '',
      '{"t":"1970-01-01T00:00:01.000Z","s":"a","q":1}',
    ],
    ['{"id": payload.id}', '{"id": 9007199254740993}', '{"id":9007199254740993}'],
    ['payload', '[-18446744073709551615, 0.5]', '[-18446744073709551615,0.5]'],
    ['payload.id + payload.n', '{"id": 9007199254740993, "n": 2}', '9007199254740995'],
    ['payload.ms * 1000000 + 1', '{"ms": 1798166152401}', '1798166152401000001'],
    ['(payload.f - 32) * 5 / 9', '{"f": 212}', '100'],
    [
      '[payload.n / 2, payload.n % 2, payload.n == 5, payload.n in [5]]',
      '{"n": 5}',
      '[2.5,1,true,true]',
    ],
    ['[round(payload), round(payload, 2), 1u, b"a"]', '-1.005', '[-1,-1.01,1,"YQ=="]'],
    ['topic.replace("/", "$&") + string(payload.a)', '\ufeff{"a": 90}', 'site$&a90'],
    ['payload', '{"constructor": 1, "__proto__": 2}', '{"constructor":1,"__proto__":2}'],
    ['payload.map(x, x.l.filter(y, y > 1))', '[{"l": [1, 2]}]', '[[2]]'],
  ]) {
    it(`${expression} gives ${expected}`, () => {
      assert.equal(apply({ payload: expression }, payload), `out ${expected}`);
    });
  }

  it('makes a dead letter of anything that it cannot write', () => {
    assert.equal(apply({ payload: 'payload.b' }, '{}'), 'dead: payload: payload.b is missing');
    assert.match(apply({ payload: 'payload' }, '1e999'), /Infinity cannot be written/);
    assert.match(apply({ payload: 'payload' }, 'x'.repeat(2 ** 20 + 1)), /at most 1 MiB/);
    const wide = JSON.stringify({ list: new Array(100).fill(1), text: 'x'.repeat(500_000) });
    assert.match(
      apply({ payload: 'payload.list.map(x, payload.text)' }, wide),
      /larger than 16 MiB/,
    );
    assert.match(apply({ payload: 'payload' }, '['.repeat(99_999) + ']'.repeat(99_999)), /^dead/);
  });
});

describe('the place of a rule', () => {
  it('takes a "$" only from the configuration, and only valid topics', () => {
    assert.equal(apply({ to: '$aws/{topic + "}"}' }, 'x'), '$aws/site/a} x');
    assert.equal(apply({ to: 'local:a:b' }, 'x'), 'a:b x');
    assert.match(apply({ to: '{payload}' }, '$SYS/x'), /^dead: to: a topic may start/);
    assert.match(apply({ to: 'a/{payload}' }, '#'), /^dead: to: .* not a valid topic/);
  });

  it('escapes values for the kind of remote', () => {
    assert.equal(apply({ to: 'web:/d/{payload}' }, 'a/?', {}, 'http'), '/d/a%2F%3F a/?');
  });
});

it('a rule that is wrong or unbounded is refused with the character', () => {
  for (const [texts, expected] of [
    [{ when: 'true && paylod.a' }, /when, character 9: Unknown variable: paylod/],
    [{ when: 'topic' }, /expected true or false, found string/],
    [{ to: 'r:a/{topic' }, /to, character 5: .* never closed/],
    [{ when: 'topic.matches("a")' }, /matches\(\) is not allowed/],
    [{ payload: 'payload.map(x, payload.map(y, y))' }, /character 16: a macro inside a macro/],
    [{ payload: `[${'1+1,'.repeat(400)}1]` }, /maxAstNodes/],
  ] as const) {
    assert.throws(() => apply(texts, ''), expected);
  }
});
