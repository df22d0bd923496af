/** Says as data where an access rule stands. */
import type { AclRule } from '@godwit/auth';
import type { RulePlace } from '@godwit/broker';

export function rulePlaceOf({ rulePlace, place }: AclRule): RulePlace {
  return rulePlace ?? { place, source: 'file' };
}
