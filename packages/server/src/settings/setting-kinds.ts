/**
 * The kinds of stored settings. A document has the keys of the matching TOML table and passes the
 * same checks. This file is loaded with the first setting, because the schema is slow to load.
 */
import type { FieldIssue, SettingDocument } from '@godwit/admin';
import { schemasMax } from '@godwit/admin/schema-keys';
import { type AclRule, AclRuleError, aclRule } from '@godwit/auth';
import type { ClientLimitRule } from '@godwit/broker';
import { clientLimitFault, clientLimitRulesMax, streamFaults } from '@godwit/broker/internal';
import type { FlowSettings } from '@godwit/flows';
import { flowsMax } from '@godwit/flows/keys';
import { checkTable } from '../config/check.ts';
import type { Config, SchemaConfig } from '../config/config.ts';
import { invalid } from './setting-error.ts';
import { storedFlowRefusal } from './stored-flow-refusal.ts';

export interface SettingKind<Value = unknown> {
  /** The word for one setting in messages. */
  readonly noun: string;
  /** The list in the configuration that the values join, and the list's name in an export. */
  readonly list: string;
  /** Upper bound on the settings, with those of the file, or for rule sets on their rules. */
  readonly countMax: number;
  /** Checks a document by itself. @throws SettingError */
  parse(name: string, document: SettingDocument): Value;
  /** The name of a table of `list`. Default: its key `name`. */
  nameOf?(table: Value): string;
  /** Why `config` leaves no use for any setting of this kind; null if there is one. */
  whyUnused?(config: Config): string | null;
  /** Why a stored value may not join the file's configuration, although it is valid; else null. */
  refusal?(value: Value, file: Config): FieldIssue | null;
  /** The faults of a configuration whose `list` has stored values. Paths begin with the list. */
  faults?(config: Config): Promise<readonly ConfigFault[]>;
}

export interface ConfigFault {
  readonly path: readonly string[];
  readonly message: string;
  readonly offset?: number;
}

const ruleSets: SettingKind<readonly AclRule[]> = {
  noun: 'rule set',
  list: 'ruleSets',
  countMax: 100_000,
  parse: parseRuleSet,
  // Without a rule file, `true` would take all rights from the clients that are no stored users.
  whyUnused: ({ acl }) =>
    acl.store ? null : `rule sets need acl.store = ${acl.file === undefined ? '"users"' : true}`,
};

const flows: SettingKind<FlowSettings> = {
  noun: 'flow',
  list: 'flows',
  countMax: flowsMax,
  parse: (name, document) => parseTable('flows', withName(name, document)),
  refusal: storedFlowRefusal,
  async faults(config) {
    const { checkFlows, checkProtoFiles } = await import('@godwit/flows');
    return [...checkFlows(config), ...(await checkProtoFiles(config))];
  },
};

function streamKind(noun: 'stream' | 'queue'): SettingKind {
  const list = `${noun}s`;
  return {
    noun,
    list,
    countMax: 64,
    parse: (name, document) => parseTable(list, withName(name, document)),
    faults: async config =>
      streamFaults(config).map(one => ({ ...one, path: one.path.split('.') })),
  };
}

const clientLimits: SettingKind<ClientLimitRule> = {
  noun: 'client limit',
  list: 'clientLimits',
  countMax: clientLimitRulesMax,
  nameOf: ({ kind, value }) => `${kind}:${value}`,
  parse(name, document) {
    const rule = parseTable<ClientLimitRule>('clientLimits', document);
    const fault = clientLimitFault(rule);
    if (fault !== null) throw invalid([fault]);
    const expected = clientLimits.nameOf!(rule);
    if (name === expected) return rule;
    throw invalid([{ field: 'name', message: `expected the name ${expected}` }]);
  },
};

const schemas: SettingKind<SchemaConfig> = {
  noun: 'schema',
  list: 'schemas',
  countMax: schemasMax,
  parse(name, document) {
    if (!('file' in document)) return parseTable('schemas', withName(name, document));
    const message = 'a stored schema cannot name a file; give its text as schema';
    throw invalid([{ field: 'file', message }]);
  },
  // A broken file must not push the stored schemas out of force.
  faults: async config =>
    (await import('../config/checks/payload-checks.ts')).schemaFaults(config.schemas ?? [], false),
};

/** By the kind's path below `/api/v1`, which is also the start of its stored keys. */
export const settingKinds: ReadonlyMap<string, SettingKind> = new Map<string, SettingKind>([
  ['rule-sets', ruleSets],
  ['flows', flows],
  ['streams', streamKind('stream')],
  ['queues', streamKind('queue')],
  ['client-limits', clientLimits],
  ['schemas', schemas],
]);

/** Checks a table of `list` against the configuration's schema. @throws SettingError */
function parseTable<Value>(list: string, table: object): Value {
  const { value, faults } = checkTable(list, table);
  if (value !== undefined) return value as Value;
  throw invalid(faults.map(({ path, message }) => ({ field: path.slice(2).join('.'), message })));
}

function withName(name: string, document: SettingDocument): object {
  if (!('name' in document)) return { name, ...document };
  throw invalid([{ field: 'name', message: 'name belongs in the path, not in the document' }]);
}

function parseRuleSet(name: string, document: SettingDocument): readonly AclRule[] {
  const { rules, description = '', ...others } = document;
  const issues: FieldIssue[] = Object.keys(others).map(field => ({
    field,
    message: `there is no ${field}; expected rules, description`,
  }));
  if (!/^\P{Cc}{1,255}$/u.test(name) || !name.isWellFormed()) {
    issues.push({
      field: 'name',
      message: 'a name has 1 to 255 characters, and no control characters',
    });
  }
  if (typeof description !== 'string') {
    issues.push({ field: 'description', message: 'description: expected a text' });
  }
  if (!Array.isArray(rules)) {
    throw invalid([...issues, { field: 'rules', message: 'rules: expected a list of rules' }]);
  }
  const parsed = rules.flatMap((rule, at) => {
    const ruleNumber = at + 1;
    const place = `rule set ${name}, rule ${ruleNumber}`;
    try {
      return [aclRule(rule, { place, source: 'rule-set', ruleSet: name, ruleNumber })];
    } catch (error) {
      if (!(error instanceof AclRuleError)) throw error;
      const field = `rules.${at}${error.key && `.${error.key}`}`;
      issues.push({
        field,
        message: `rules.${at}: ${error.message}`,
        rule: { number: ruleNumber, error: error.message },
      });
      return [];
    }
  });
  if (issues.length > 0) throw invalid(issues);
  return parsed;
}
