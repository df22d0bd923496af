/** Finds what a reload of the password and rule files has changed, for the audit log. */
import type { AuditChange } from '@godwit/admin';
import type { AclRule } from '@godwit/auth';
import { systemClock } from '@godwit/runtime';
import { inTurns, type Steps } from '@godwit/runtime/internal';
import type { FileUsers } from './logins/authenticator-set.ts';
import type { Security } from './security.ts';

/** Remembers the users and rules of the files. @returns a function that lists the changes since */
export function watchFiles(security: Security): () => Promise<AuditChange[]> {
  const users = security.fileUsers();
  const rules = security.fileRules();
  return async () => {
    const [usersNow, rulesNow] = [security.fileUsers(), security.fileRules()];
    return [
      ...(await inTurns(systemClock, userChanges(users, usersNow))),
      ...(await inTurns(systemClock, ruleChanges(rules, rulesNow))),
    ];
  };
}

function* userChanges(before: FileUsers, after: FileUsers): Steps<AuditChange[]> {
  const changes: AuditChange[] = [];
  for (const file of new Set([...before.keys(), ...after.keys()])) {
    const [old, now] = [before, after].map(all => all.get(file) ?? new Map<string, never>());
    for (const name of Iterator.concat(
      old.keys(),
      now.keys().filter(one => !old.has(one)),
    )) {
      yield;
      if (old.get(name)?.hash === now.get(name)?.hash) continue;
      const shown = now.has(name) ? { file, hasNewPassword: true } : null;
      changes.push({ kind: 'users', name, before: old.has(name) ? { file } : null, after: shown });
    }
  }
  return changes;
}

/** Compares rules without their lines, which move whenever one is inserted above. */
function* ruleChanges(before: readonly AclRule[], after: readonly AclRule[]): Steps<AuditChange[]> {
  const changes: AuditChange[] = [];
  const [old, now] = [yield* byText(before), yield* byText(after)];
  for (const { place, ...rule } of yield* onlyIn(old, now))
    changes.push({ kind: 'rules', name: place, before: rule, after: null });
  for (const { place, ...rule } of yield* onlyIn(now, old))
    changes.push({ kind: 'rules', name: place, before: null, after: rule });
  return changes;
}

function* byText(rules: readonly AclRule[]): Steps<Map<string, AclRule>> {
  const found = new Map<string, AclRule>();
  for (const rule of rules) {
    found.set(JSON.stringify({ ...rule, place: undefined }), rule);
    yield;
  }
  return found;
}

function* onlyIn(one: Map<string, AclRule>, other: Map<string, AclRule>): Steps<AclRule[]> {
  const rules: AclRule[] = [];
  for (const [text, rule] of one) {
    if (!other.has(text)) rules.push(rule);
    yield;
  }
  return rules;
}
