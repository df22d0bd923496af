/** Lists and edits the limits of single clients, users, groups and tenants. */

import type { ClientLimitAnswer as Rule } from '@godwit/admin';
import { useSignal } from '@preact/signals';
import { call } from '../../api/request.ts';
import { bytes, count } from '../../format/units.ts';
import { useResource } from '../../live/resource.ts';
import { useFormState, Wrong } from '../../parts/form-state.tsx';
import { Listed } from '../../parts/listed.tsx';
import { attempt, notify } from '../../parts/notices.tsx';
import { SideForm, textOf } from '../../parts/side-form.tsx';
import { type SimpleColumn, SimpleTable } from '../../parts/simple-table.tsx';
import { TextField } from '../../parts/text-field.tsx';
import { linkTo, place } from '../../router.ts';
import { mayWrite } from '../../session.ts';
import { InTenant, TenantChoice, tenantIn, tenantQuery } from '../tenant-choice.tsx';

const path = '/client-limits';
const kinds: Readonly<Record<string, string>> = {
  clientId: 'Client',
  username: 'User',
  group: 'Group',
  mountPoint: 'Tenant',
};
const clientLimits = [
  ['publishMessagesPerSecond', 'Messages per second', count],
  ['publishBytesPerSecond', 'Bytes per second', bytes],
  ['payloadBytesMax', 'Payload bytes', bytes],
  ['queueMessagesMax', 'Queued messages', count],
  ['queueBytesMax', 'Queued bytes', bytes],
  ['inflightMax', 'Messages in flight', count],
] as const;
/** The limits that any client can have, followed by those that only a tenant can have. */
const limits = [
  ...clientLimits,
  ['connectionsMax', 'Connections', count],
  ['connectsPerSecond', 'Connects per second', count],
  ['sessionsMax', 'Sessions', count],
  ['retainedMessagesMax', 'Retained messages', count],
  ['retainedBytesMax', 'Retained bytes', bytes],
  ['totalQueueBytesMax', 'Bytes in all queues', bytes],
] as const;

const keyOf = ({ kind, value, mountPoint }: Rule): string => `${kind} ${value} ${mountPoint}`;

const put = (body: Rule): Promise<unknown> => call('put /client-limits', { body });

const columns = (remove: (rule: Rule) => Promise<void>): readonly SimpleColumn<Rule>[] => [
  {
    title: 'Who',
    cell: ({ kind, value, mountPoint }) => (
      <>
        {kinds[kind]}{' '}
        <a href={linkTo(path, { kind, value, ...tenantQuery(mountPoint) })}>{value}</a>
        <InTenant mountPoint={mountPoint} />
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
    title: 'Kept',
    isMinor: true,
    cell: ({ stored }) => (stored ? 'stored' : 'until a reload, or by the file'),
  },
  {
    title: 'Action',
    cell: ({ kind, value, mountPoint, stored }) =>
      mayWrite.value && (
        <button
          type="button"
          class="link"
          aria-label={`Remove the limits of ${value}${mountPoint ? ` in ${mountPoint}` : ''}`}
          onClick={() => void remove({ kind, value, mountPoint, stored })}
        >
          Remove
        </button>
      ),
  },
];

export function ClientLimits() {
  const list = useResource(path, signal => call('get /client-limits', { signal }), 10_000);
  const { query } = place.value;
  const asked = {
    kind: (query.get('kind') ?? 'clientId') as Rule['kind'],
    value: query.get('value') ?? '',
    mountPoint: query.get('tenant') ?? undefined,
  };
  const rule = list.data?.items.find(one => keyOf(one) === keyOf(asked)) ?? asked;
  const remove = async (body: Rule): Promise<void> => {
    if (await attempt(`Removed the limits of ${body.value}`, () => put(body))) await list.reload();
  };
  return (
    <>
      <header class="head">
        <h1>Client limits</h1>
      </header>
      <p class="about quiet">
        Changes apply at once, but messages in flight from the next connection on. The clients of a
        tenant share its rates. All other clients have{' '}
        <a href={linkTo('/limits')}>the broker’s limits</a>.
      </p>
      <div class="beside">
        <section>
          <Listed list={list} none="No client, user or group has its own limits.">
            {rows => (
              <SimpleTable
                label="Client limits"
                rows={rows}
                keyOf={keyOf}
                columns={columns(remove)}
              />
            )}
          </Listed>
        </section>
        {mayWrite.value && list.data && (
          <RuleForm key={JSON.stringify(rule)} rule={rule} saved={list.reload} />
        )}
      </div>
    </>
  );
}

function RuleForm({ rule, saved }: { readonly rule: Rule; readonly saved: () => Promise<void> }) {
  const form = useFormState();
  const chosen = useSignal<string>(rule.kind);
  const offered = chosen.value === 'mountPoint' ? limits : clientLimits;
  const submit = (fields: FormData): Promise<void> => {
    const changed: Rule = {
      kind: textOf(fields, 'kind') as Rule['kind'],
      value: textOf(fields, 'value'),
      mountPoint: tenantIn(fields),
      stored: fields.has('stored'),
    };
    for (const [name] of offered)
      if (textOf(fields, name) !== '') changed[name] = Number(textOf(fields, name));
    return form.run(async () => {
      const { kind, value, mountPoint, stored } = changed;
      await put(changed);
      if (rule.stored && !stored && keyOf(changed) === keyOf(rule)) {
        // Removing the stored limits also ends those in force, which the first request has checked.
        await put({ kind, value, mountPoint, stored: true });
        await put(changed);
      }
      notify(`Changed the limits of ${value}`);
      await saved();
    });
  };
  return (
    <SideForm form={form} title="Set limits" isWanted={rule.value !== ''} onSubmit={submit}>
      <label class="field">
        Kind
        <select
          name="kind"
          onChange={event => {
            chosen.value = event.currentTarget.value;
          }}
        >
          {Object.entries(kinds).map(([kind, name]) => (
            <option key={kind} value={kind} selected={kind === chosen.value}>
              {name}
            </option>
          ))}
        </select>
      </label>
      <TextField label="Who" name="value" value={rule.value} isRequired isVerbatim />
      {chosen.value !== 'mountPoint' && <TenantChoice initial={rule.mountPoint} />}
      {offered.map(([name, label]) => (
        <TextField
          key={name}
          label={label}
          name={name}
          value={rule[name]?.toString()}
          placeholder="Default"
          pattern={['\\d+', 'A whole number']}
        />
      ))}
      <label class="inline">
        <input type="checkbox" name="stored" defaultChecked={rule.stored} />
        Keep after a reload or restart
      </label>
      <Wrong />
      <div class="actions">
        <button type="submit" class="primary">
          Save
        </button>
      </div>
    </SideForm>
  );
}
