/** Says as data where an access rule stands. */
import type { AclRule } from '@godwit/auth';
import type { RulePlace } from '@godwit/broker';

export function rulePlaceOf({ rulePlace, place }: AclRule): RulePlace {
  return rulePlace ?? { place, source: 'file' };
}

/** Gives the rules of a rule set their places. */
export function inRuleSet(ruleSet: string, rules: readonly AclRule[]): AclRule[] {
  return rules.map((rule, at) => ({
    ...rule,
    rulePlace: { place: rule.place, source: 'rule-set', ruleSet, ruleNumber: at + 1 },
  }));
}
