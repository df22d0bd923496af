/** Parses a file of access rules in TOML. */
import { Acl, type AclRule, AclRuleError, aclRule } from '@godwit/auth';
import type { Steps } from '@godwit/runtime/internal';
import { ConfigError, type ConfigIssue } from '../config-error.ts';
import { Layers } from '../layers.ts';

const rulesMax = 100_000;
const membersMax = 1_000_000;
/** The library parses a text in one piece, so it gets this many rules at a time. */
const rulesPerPart = 100;

/** @throws ConfigError */
export function* aclOfToml(file: string, text: string): Steps<Acl> {
  const issues: ConfigIssue[] = [];
  const stage: AclRule[] = [];
  let members: Map<string, ReadonlySet<string>> | undefined;
  let count = 0;
  for (const layers of partsOf(file, text)) {
    const { rules = [], groups, ...others } = layers.value;
    for (const key of Object.keys(others)) {
      const message = `there is no ${key}; expected [[rules]] and [groups]`;
      issues.push({ place: layers.placeOf([key]), message });
    }
    if (!Array.isArray(rules) || count + rules.length > rulesMax) {
      const place = layers.placeOf(['rules']);
      const expected = Array.isArray(rules)
        ? `at most ${rulesMax} [[rules]]`
        : '[[rules]], with double brackets, above each rule';
      throw new ConfigError([{ place, message: `rules: expected ${expected}` }]);
    }
    for (const [at, rule] of rules.entries()) {
      stage.push(...ruleOf(rule, at, `rules.${count + at}`, layers, issues));
      yield;
    }
    count += rules.length;
    if (groups === undefined) continue;
    if (members === undefined) members = groupsOf(groups, layers, issues);
    else issues.push({ place: layers.placeOf(['groups']), message: '[groups] is defined twice' });
  }
  if (issues.length > 0) throw new ConfigError(issues);
  return yield* new Acl({ stages: [stage], groups: members ?? new Map() }).indexed();
}

/** Cuts the text before lines `[[rules]]`, and parses each part. No value of a rule can hold such a line. */
function* partsOf(file: string, text: string): Generator<Layers, void, undefined> {
  const starts = text.matchAll(/^[ \t]*\[\[rules\]\]/gm).map(({ index }) => index);
  const ends = starts.filter((_, at) => at > 0 && at % rulesPerPart === 0);
  let [start, linesBefore] = [0, 0];
  for (const end of Iterator.concat(ends, [text.length])) {
    const [part, layers] = [text.slice(start, end), new Layers()];
    layers.addFile(file, part, linesBefore);
    yield layers;
    [start, linesBefore] = [end, linesBefore + part.split('\n').length - 1];
  }
}

/** @param at the rule's index in its part */
function ruleOf(
  value: unknown,
  at: number,
  name: string,
  layers: Layers,
  issues: ConfigIssue[],
): AclRule[] {
  const path = ['rules', `${at}`];
  try {
    return [aclRule(value, layers.placeOf(path))];
  } catch (error) {
    if (!(error instanceof AclRuleError)) throw error;
    const where = error.key === '' ? path : [...path, error.key];
    issues.push({ place: layers.placeOf(where), message: `${name}: ${error.message}` });
    return [];
  }
}

function groupsOf(
  groups: unknown,
  layers: Layers,
  issues: ConfigIssue[],
): Map<string, ReadonlySet<string>> {
  const found = new Map<string, ReadonlySet<string>>();
  const entries = typeof groups === 'object' && groups !== null ? Object.entries(groups) : [];
  for (const [name, members] of entries) {
    const isList = Array.isArray(members) && members.length <= membersMax;
    if (isList && members.every(one => typeof one === 'string')) found.set(name, new Set(members));
    else {
      const place = layers.placeOf(['groups', name]);
      issues.push({ place, message: `groups.${name}: expected a list of user names` });
    }
  }
  return found;
}
