/** Shows the narrowest rules that would allow what was refused, and stores them if the user agrees. */
import { ruleText } from '@godwit/admin/wording';
import type { RefusedAnswer } from '../../api/answers.ts';
import { api } from '../../api/api.ts';
import { nullIfMissing } from '../../api/request.ts';
import { type Document, settingsApi } from '../../api/settings.ts';
import { narrowestRule, refusalKey, subjectOf } from '../../format/refusal-fix.ts';
import { useResource } from '../../live/resource.ts';
import { copyText } from '../../parts/clipboard.ts';
import { FormDialog } from '../../parts/form-dialog.tsx';
import { announce } from '../../parts/form-state.tsx';
import { attempt } from '../../parts/notices.tsx';
import { Loading } from '../../parts/states.tsx';

/** The rule set for the clients that are no stored users. */
const ruleSetName = 'allowed';

interface Plan {
  /** Says where the rules go. */
  readonly place: string;
  readonly text: string;
  /** Absent if only a file can have the rules. It fails if somebody has changed the rules meanwhile. */
  readonly save?: () => Promise<unknown>;
}

async function planOf(refusal: RefusedAnswer, signal: AbortSignal): Promise<Plan> {
  const own = refusal.missing!.map(right => narrowestRule(refusal, right));
  const these = own.length === 1 ? 'This rule is' : 'These rules are';
  const user = refusal.username ? await api.user(refusal.username).catch(nullIfMissing) : null;
  if (user !== null && user.file === undefined) {
    return {
      place: `${these} added to the own rules of the user ${user.name}:`,
      text: own.map(ruleText).join('\n'),
      save: () => api.changeUser(user.name, { rules: withRules(user.rules, own) }, user.etag),
    };
  }
  const rules = own.map(rule => ({ ...rule, ...subjectOf(refusal) }));
  if ((await settingsApi.ruleSets({ limit: 1 }, signal)).appliesTo !== 'all') {
    const { items } = await api.config(signal);
    const file =
      items.find(({ key }) => key === 'acl.file')?.value || 'the file that acl.file names';
    return {
      place: `Only a rule file applies to this client. Add these lines to ${file}, or set acl.store = true:`,
      text: rules.map(ruleToml).join('\n\n'),
    };
  }
  const stored = await settingsApi.get('rule-sets', ruleSetName, signal).catch(nullIfMissing);
  const document = stored?.document ?? { description: 'Allowed from the list of refusals' };
  const version = { kind: 'rule-sets', name: ruleSetName, etag: stored?.etag ?? null } as const;
  return {
    place: `${these} added to the rule set “${ruleSetName}”:`,
    text: rules.map(ruleText).join('\n'),
    save: () => settingsApi.put(version, { ...document, rules: withRules(document.rules, rules) }),
  };
}

function ruleToml(rule: Document): string {
  const lines = Object.entries(rule).map(([key, value]) => `${key} = ${JSON.stringify(value)}`);
  return ['[[rules]]', ...lines].join('\n');
}

function withRules(old: unknown = [], added: readonly Document[]): Document[] {
  const texts = new Set((old as Document[]).map(ruleText));
  return [...(old as Document[]), ...added.filter(rule => !texts.has(ruleText(rule)))];
}

/** @throws Error if the broker says that the client still lacks a right */
async function checkSolved(refusal: RefusedAnswer): Promise<void> {
  const { items } = await api.refused({
    kind: refusal.kind,
    search: refusal.clientId,
    limit: 1000,
  });
  const [right] = items.find(one => refusalKey(one) === refusalKey(refusal))?.missing ?? [];
  if (right === undefined) return;
  const why = right.deniedBy
    ? `${right.deniedBy} denies it`
    : 'the new rule is stored, but the client’s listener may have its own rule file';
  throw new Error(`The client still may not ${right.action} to ${right.topic}: ${why}.`);
}

interface Props {
  readonly refusal: RefusedAnswer;
  readonly onAllowed: () => Promise<void>;
  readonly onClose: () => void;
}

export function AllowDialog({ refusal, onAllowed, onClose }: Props) {
  const { data: plan, error } = useResource('plan', signal => planOf(refusal, signal));
  const missing = refusal.missing!;
  const [{ action }] = missing;
  const who = refusal.username ?? refusal.clientId;
  const save = async (): Promise<void> => {
    const answer = await plan?.save?.();
    await checkSolved(refusal);
    await onAllowed();
    announce(`The rules now allow ${who} to ${action}`, answer);
  };
  return (
    <FormDialog
      title={`Allow ${who} to ${action}?`}
      action={plan?.save && 'Allow'}
      onSubmit={save}
      onClose={onClose}
    >
      {error !== undefined && (
        <p role="alert">{error} If you mean to allow it, write the rule yourself under Access.</p>
      )}
      {plan === undefined && error === undefined && <Loading />}
      {plan && (
        <>
          <p>{plan.place}</p>
          <pre>{plan.text}</pre>
          {plan.save === undefined && (
            <div>
              <button
                type="button"
                onClick={() => void attempt('Copied', () => copyText(plan.text))}
              >
                Copy
              </button>
            </div>
          )}
          {missing.some(({ topic }) => /[+#]/.test(topic)) && (
            <p>
              <b>The filter has a wildcard.</b> The client can then read every topic that it
              matches.
            </p>
          )}
          {action === 'subscribe' && (
            <p class="quiet small">
              The client has to subscribe again, as most do when they reconnect.
            </p>
          )}
        </>
      )}
    </FormDialog>
  );
}
