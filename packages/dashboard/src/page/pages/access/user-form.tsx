/** Adds a device in one step, with its password, rights and attributes; or changes or revokes one. */
import { systemRandom } from '@godwit/runtime';
import { useSignal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import type { User } from '../../api/answers.ts';
import { api } from '../../api/api.ts';
import { ApiError } from '../../api/request.ts';
import { type Document, settingsApi } from '../../api/settings.ts';
import { useResource } from '../../live/resource.ts';
import { announce, type FormState, useFormState, Wrong } from '../../parts/form-state.tsx';
import { ask } from '../../parts/question.tsx';
import { MoreFields, SettingFields, type SettingSpec } from '../../parts/setting-fields.tsx';
import { SideForm, textOf } from '../../parts/side-form.tsx';
import { linkTo } from '../../router.ts';
import { RuleEditor } from './rule-editor.tsx';

const name: SettingSpec = { key: 'name', label: 'Name', isRequired: true };
const groups: SettingSpec = {
  key: 'groups',
  label: 'Groups, for rule sets',
  kind: 'commas',
  placeholder: 'None',
};
const identity: readonly SettingSpec[] = [
  {
    key: 'attributes',
    label: 'Attributes, as name=value',
    kind: 'pairs',
    placeholder: 'tenant=north',
    hint: 'Rules and mount points can use them.',
  },
  { key: 'clientId', label: 'The only client identifier allowed', placeholder: 'Any' },
];

/** The values that clear a field of a stored user. */
const cleared: Document = { groups: [], attributes: {}, clientId: null, rules: null };

interface Props {
  /** The user to edit; null for a new user. */
  readonly user: User | null;
  /** Called after saving or cancelling. */
  readonly changed: () => void;
}

export function UserForm({ user, changed }: Props) {
  const form = useFormState();
  const draft = useSignal<Document>({ ...user });
  const onChange = (document: Document): void => {
    draft.value = document;
  };
  const fields = { document: draft.value, onChange };
  const rules = (draft.value.rules ?? []) as readonly Document[];
  useEffect(() => {
    if (user !== null) form.element.current?.querySelector('input')?.focus();
  }, []);
  const save = (data: FormData): Promise<void> =>
    form.run(async () => {
      const password = textOf(data, 'password') || undefined;
      if (user === null) {
        announce(`${draft.value.name} is added`, await api.addUser({ ...draft.value, password }));
      } else {
        const change = changesOf({ ...user }, draft.value);
        const etag = await etagIfUnchanged(user, Object.keys(change));
        announce(
          `${user.name} is changed`,
          await api.changeUser(user.name, { ...change, password }, etag),
        );
      }
      changed();
    });
  return (
    <SideForm
      title={user === null ? 'Add a user or device' : `Change ${user.name}`}
      isWanted={user !== null}
      form={form}
      onSubmit={save}
    >
      {user === null && <SettingFields {...fields} specs={[name]} />}
      <Password isNew={user === null} />
      <SettingFields {...fields} specs={[groups]} />
      <MoreFields {...fields} title="Tenant and other attributes" specs={identity} />
      <RuleEditor
        rules={rules}
        onChange={next => onChange({ ...draft.value, rules: next.length > 0 ? next : undefined })}
      />
      {rules.length === 0 && <WithoutRules />}
      <Wrong />
      <div class="actions">
        {user !== null && (
          <button type="button" onClick={changed}>
            Cancel
          </button>
        )}
        <button type="submit" class="primary">
          {user === null ? 'Add' : 'Save'}
        </button>
      </div>
      {user !== null && <Revocation user={user} form={form} changed={changed} />}
    </SideForm>
  );
}

/** Only the fields that the user edited, so that another person's change of the others stays. */
function changesOf(before: Document, after: Document): Document {
  const edited = Object.keys(cleared).filter(key => before[key] !== after[key]);
  return Object.fromEntries(edited.map(key => [key, after[key] ?? cleared[key]]));
}

/** @throws ApiError if somebody else has changed one of these fields since `user` was read */
async function etagIfUnchanged(user: User, keys: readonly string[]): Promise<string> {
  const now = await api.user(user.name);
  const textOf = (one: object, key: string): string => JSON.stringify((one as Document)[key]);
  const taken = keys.filter(key => textOf(user, key) !== textOf(now, key));
  if (taken.length === 0) return now.etag;
  const advice = 'Nothing was saved. Cancel, and open the user again.';
  throw new ApiError(
    412,
    `Somebody else has changed the ${taken.join(' and ')} of ${user.name}. ${advice}`,
  );
}

function Password({ isNew }: { readonly isNew: boolean }) {
  const input = useRef<HTMLInputElement>(null);
  const isShown = useSignal(false);
  const generate = (): void => {
    input.current!.value = btoa(String.fromCharCode(...systemRandom.bytes(18))).replace(
      /[+/]/g,
      'x',
    );
    input.current!.select();
    isShown.value = true;
  };
  return (
    <div class="setting field">
      <label for="password">{isNew ? 'Password' : 'New password, if it is to change'}</label>
      <div class="inline">
        <input
          ref={input}
          id="password"
          name="password"
          {...(isShown.value ? { type: 'text' } : { type: 'password' })}
          required={isNew}
          autocomplete="new-password"
          spellcheck={false}
        />
        <button type="button" onClick={generate}>
          Generate
        </button>
      </div>
      <Wrong name="password" />
      {isShown.value && <p class="hint">Copy it now. The broker keeps only its hash.</p>}
    </div>
  );
}

/** Says what a user without own rules may do. */
function WithoutRules() {
  const { data } = useResource('rule sets', signal => settingsApi.ruleSets({ limit: 1 }, signal));
  if (data === undefined) return null;
  return (
    <p class="quiet small">
      {data.appliesTo === 'none'
        ? 'Without own rules, the rule file decides. If there is none, the user may do everything.'
        : 'Without own rules, the user can connect, but may do only what other rules allow.'}
    </p>
  );
}

function Revocation({
  user: { name, disabled },
  form,
  changed,
}: {
  readonly user: User;
  readonly form: FormState;
  readonly changed: () => void;
}) {
  const act = (done: string, work: () => Promise<unknown>): Promise<void> =>
    form.run(async () => {
      announce(`${name} ${done}`, await work());
      changed();
    });
  const revoke = async (): Promise<void> => {
    const text =
      'Its clients are disconnected and refused until you restore it. Their sessions stay.';
    if (await ask(`Revoke ${name}?`, text, 'Revoke'))
      await act('is revoked', () => api.changeUser(name, { disabled: true }));
  };
  const restore = () => act('may connect again', () => api.changeUser(name, { disabled: false }));
  const remove = async (): Promise<void> => {
    if (
      await ask(
        `Remove ${name}?`,
        'Its clients are disconnected, and their sessions end.',
        'Remove',
      )
    )
      await act('is removed', () => api.removeUser(name));
  };
  return (
    <>
      <div class="actions">
        <button
          type="button"
          class={disabled ? undefined : 'danger'}
          onClick={() => void (disabled ? restore() : revoke())}
        >
          {disabled ? 'Restore' : 'Revoke'}
        </button>
        <button type="button" class="danger" onClick={() => void remove()}>
          Remove
        </button>
      </div>
      <div class="actions small">
        <a href={linkTo('/explain', { username: name })}>What may it do?</a>
        <a href={linkTo('/clients', { search: name })}>Its clients</a>
      </div>
    </>
  );
}
