/** Lists and edits the limits of single clients, users and groups. */
import { request } from '../api/request.ts';
import { bytes, count } from '../format/units.ts';
import { useResource } from '../live/resource.ts';
import { Listed } from '../parts/listed.tsx';
import { attempt } from '../parts/notices.tsx';
import { SideForm, textOf } from '../parts/side-form.tsx';
import { type SimpleColumn, SimpleTable } from '../parts/simple-table.tsx';
import { TextField } from '../parts/text-field.tsx';
import { linkTo, place } from '../router.ts';
import { mayWrite } from '../session.ts';

const path = '/client-limits';
const kinds: Readonly<Record<string, string>> = {
  clientId: 'Client',
  username: 'User',
  group: 'Group',
};
const limits = [
  ['publishMessagesPerSecond', 'Messages per second', count],
  ['publishBytesPerSecond', 'Bytes per second', bytes],
  ['payloadBytesMax', 'Payload bytes', bytes],
  ['queueMessagesMax', 'Queued messages', count],
  ['queueBytesMax', 'Queued bytes', bytes],
] as const;

interface Rule extends Partial<Record<(typeof limits)[number][0], number>> {
  readonly kind: string;
  readonly value: string;
}

type Save = (rule: Rule) => Promise<void>;

const columns = (save: Save): readonly SimpleColumn<Rule>[] => [
  {
    title: 'Who',
    cell: ({ kind, value }) => (
      <>
        {kinds[kind]} <a href={linkTo(path, { kind, value })}>{value}</a>
      </>
    ),
  },
  {
    title: 'At most',
    cell: rule =>
      limits.map(
        ([name, label, format]) =>
          rule[name] !== undefined && (
            <div key={name}>
              {label}:{' '}
              {rule[name] === 0 && name.endsWith('Second') ? 'unlimited' : format(rule[name])}
            </div>
          ),
      ),
  },
  {
    title: 'Action',
    cell: ({ kind, value }) =>
      mayWrite.value && (
        <button
          type="button"
          class="link"
          aria-label={`Remove the limits of ${value}`}
          onClick={() => void save({ kind, value })}
        >
          Remove
        </button>
      ),
  },
];

export function ClientLimits() {
  const list = useResource(path, signal =>
    request<{ items: readonly Rule[] }>('GET', path, { signal }),
  );
  const { query } = place.value;
  const asked = { kind: query.get('kind') ?? 'clientId', value: query.get('value') ?? '' };
  const rule =
    list.data?.items.find(({ kind, value }) => kind === asked.kind && value === asked.value) ??
    asked;
  const save: Save = async body => {
    if (await attempt(`Changed the limits of ${body.value}`, () => request('PUT', path, { body })))
      await list.reload();
  };
  return (
    <>
      <header class="head">
        <h1>Client limits</h1>
      </header>
      <p class="about quiet">Changes apply at once and last until the next reload or restart.</p>
      <div class="beside">
        <section>
          <Listed list={list} none="No client, user or group has its own limits.">
            {rows => (
              <SimpleTable
                label="Client limits"
                rows={rows}
                keyOf={({ kind, value }) => kind + value}
                columns={columns(save)}
              />
            )}
          </Listed>
        </section>
        {mayWrite.value && list.data && (
          <RuleForm key={JSON.stringify(rule)} rule={rule} save={save} />
        )}
      </div>
    </>
  );
}

function RuleForm({ rule, save }: { readonly rule: Rule; readonly save: Save }) {
  const submit = (fields: FormData): Promise<void> => {
    const changed: Rule = { kind: textOf(fields, 'kind'), value: textOf(fields, 'value') };
    for (const [name] of limits)
      if (textOf(fields, name) !== '') changed[name] = Number(textOf(fields, name));
    return save(changed);
  };
  return (
    <SideForm title="Set limits" isWanted={rule.value !== ''} onSubmit={submit}>
      <label class="field">
        Kind
        <select name="kind">
          {Object.entries(kinds).map(([kind, name]) => (
            <option key={kind} value={kind} selected={kind === rule.kind}>
              {name}
            </option>
          ))}
        </select>
      </label>
      <TextField label="Who" name="value" value={rule.value} isRequired isVerbatim />
      {limits.map(([name, label]) => (
        <TextField
          key={name}
          label={label}
          name={name}
          value={rule[name]?.toString()}
          placeholder="Default"
          pattern={['\\d+', 'A whole number']}
        />
      ))}
      <div class="actions">
        <button type="submit" class="primary">
          Save
        </button>
      </div>
    </SideForm>
  );
}
