import { equal, ok } from 'node:assert/strict';
import { suite, test } from 'node:test';
import { SeededRandom } from '@godwit/testkit';
import { aclRule, placeholders } from './acl-rule.ts';
import { covers, isTopicFilter, overlaps } from './filter-relations.ts';
import { type RuleFilter, RuleTree } from './rule-tree.ts';

const rule = aclRule({ allow: 'publish', topics: '#' }, 'test');

function treeOf(topics: readonly string[]): RuleTree {
  const tree = new RuleTree();
  for (const topic of topics) tree.add({ topic, levels: null, rule, setName: '', rank: 0 });
  return tree;
}

suite('RuleTree', () => {
  test('finds every filter that a scan of all filters finds', () => {
    const random = new SeededRandom(1);
    const pick = <T>(list: readonly T[]): T => list[random.bytes(1)[0] % list.length];
    const path = (levels: string[]): string =>
      Array.from({ length: pick([1, 2, 3]) }, () => pick(levels)).join('/') + pick(['', '', '/#']);
    const topics = Array.from({ length: 150 }, () =>
      path(['a', 'b', '', '+', '%c', 'a%c', '%ub', '%u%c']),
    );
    const tree = treeOf(topics);
    for (let round = 0; round < 1000; round += 1) {
      const [user, id] = [0, 1].map(() => pick(['a', 'b', 'a/b', 'a/', '/', '+', '#', 'a/#']));
      const values = (name: string): string => (name === '%u' ? user : id);
      const levels = path(['a', 'b', 'ab', 'aa', '', '+']).split('/');
      const findsOverlaps = pick([true, false]);
      const found: RuleFilter[] = [];
      tree.search({ levels, values, findsOverlaps, found });
      for (const topic of topics) {
        const filled = placeholders(topic, values);
        if (
          !isTopicFilter(filled) ||
          !(findsOverlaps ? overlaps : covers)(filled.split('/'), levels)
        )
          continue;
        ok(
          found.some(one => one.topic === topic),
          `${topic} as ${filled} for ${levels.join('/')}`,
        );
      }
    }
  });

  test('returns one candidate out of thousands', () => {
    for (const form of ['site/N/%c/#', '%c/N', 'N-%c', '%c-N/x']) {
      const tree = treeOf(Array.from({ length: 2000 }, (_, at) => form.replace('N', `${at}`)));
      const levels = form.replace('N', '77').replace('%c', 'a/b').split('/');
      const found: RuleFilter[] = [];
      tree.search({ levels, values: () => 'a/b', findsOverlaps: false, found });
      equal(found.length, 1, form);
    }
  });
});
