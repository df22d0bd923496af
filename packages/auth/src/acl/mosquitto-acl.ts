/**
 * Parses Mosquitto's acl_file. As in Mosquitto, any subscription is allowed and read access is
 * checked on delivery. `user` and `topic` lines take precedence over `pattern` lines.
 */
import type { Steps } from '@godwit/runtime/internal';
import { FileFaultError, type LineFault } from '../file-fault-error.ts';
import { SharedParser } from '../parse-once.ts';
import { Acl } from './acl.ts';
import { type AclAction, type AclRule, placeholders } from './acl-rule.ts';
import { isTopicFilter } from './filter-relations.ts';

const access: Readonly<Record<string, readonly AclAction[]>> = {
  read: ['receive'],
  write: ['publish'],
  readwrite: ['receive', 'publish'],
  deny: ['receive', 'publish'],
};
export const mosquittoAclParser: SharedParser<Acl> = new SharedParser(aclIn);

/**
 * @param file its name, for errors
 * @param onDoubt gets each line that Mosquitto reads otherwise than its author may have meant
 * @throws FileFaultError for the lines that Mosquitto refuses too
 */
export function parseMosquittoAcl(
  file: string,
  text: string,
  onDoubt: (doubt: LineFault) => void = () => {},
): Acl {
  return mosquittoAclParser.parse(file, text, onDoubt);
}

function* aclIn(file: string, text: string, onDoubt: (doubt: LineFault) => void): Steps<Acl> {
  const topics: AclRule[] = [];
  const patterns: AclRule[] = [];
  const faults: LineFault[] = [];
  let user: string | null = null;
  for (const [index, raw] of text.split(/\r\n?|\n/).entries()) {
    yield;
    const line = index + 1;
    const [keyword, rest] = halves(raw.trim());
    if (keyword === '' || keyword.startsWith('#')) continue;
    if (keyword === 'user' && rest !== '') {
      user = rest;
      // A number such as the one in `user pump #2` is meant as part of the name.
      if (/\s#(\s|(?!\S*\d))/.test(rest)) {
        const message = `has no comment: its rules are for the user ${JSON.stringify(rest)}`;
        onDoubt({ line, message });
      }
    } else if (/\s#\s/.test(rest)) {
      faults.push({
        line,
        message: 'has a comment behind its value; move it to a line of its own',
      });
    } else if (keyword === 'topic' || keyword === 'pattern') {
      const rule = ruleOf(rest, `${file}:${line}`);
      if (rule === null) {
        const message = `expected ${keyword} [read|write|readwrite|deny] and a topic filter`;
        faults.push({ line, message });
      } else if (keyword === 'pattern') patterns.push(rule);
      else {
        const hasVariable = placeholders(rule.topics[0], '') !== rule.topics[0];
        if (hasVariable) onDoubt({ line, message: 'has a variable, which only pattern fills in' });
        // Lines before the first `user` line apply to anonymous clients.
        const subject = user === null ? { anonymous: true } : { user: [user] };
        topics.push(Object.assign(rule, subject, hasVariable && { isLiteral: true }));
      }
    } else
      faults.push({ line, message: 'expected user, topic or pattern, with what belongs to it' });
  }
  if (faults.length > 0) throw new FileFaultError(file, faults);
  const everybody: AclRule = {
    isDeny: false,
    actions: ['subscribe'],
    topics: ['#', '$SYS/#'],
    qosMax: 2,
    retain: undefined,
    place: file,
  };
  // This rule matches no topic. Its presence makes receiving denied unless allowed.
  const onlyAllowed: AclRule = { ...everybody, actions: ['receive'], topics: [] };
  const stages = [topics, [...patterns, everybody, onlyAllowed]];
  return yield* new Acl({ stages, isMosquitto: true }).indexed();
}

function ruleOf(rest: string, place: string): AclRule | null {
  const [first, others] = halves(rest);
  const [word, topic] = others === '' ? ['readwrite', first] : [first, others];
  if (!Object.hasOwn(access, word) || !isTopicFilter(topic)) return null;
  return {
    isDeny: word === 'deny',
    actions: access[word],
    topics: [topic],
    qosMax: 2,
    retain: undefined,
    place,
  };
}

/** The first word, and what follows it. */
function halves(text: string): [string, string] {
  const [, first, rest] = /^(\S*)\s*(.*)$/s.exec(text)!;
  return [first, rest];
}
