/** Manages the users in the broker's user store. */
import { useSignal } from '@preact/signals';
import type { User } from '../api/answers.ts';
import { api } from '../api/api.ts';
import { useResource } from '../live/resource.ts';
import { type Column, LongList } from '../parts/long-list.tsx';
import { attempt } from '../parts/notices.tsx';
import { ask } from '../parts/question.tsx';
import { SideForm, textOf } from '../parts/side-form.tsx';
import { Empty, Failed, Loading } from '../parts/states.tsx';
import { TextField } from '../parts/text-field.tsx';
import { linkTo, place, refine } from '../router.ts';
import { mayWrite } from '../session.ts';

const columns = (change: (user: User) => void): readonly Column<User>[] => [
  {
    title: 'Name',
    width: 'minmax(8rem, 1fr)',
    cell: user =>
      mayWrite.value ? (
        <button type="button" class="link" onClick={() => change(user)}>
          {user.name}
        </button>
      ) : (
        user.name
      ),
  },
  {
    title: 'Groups',
    width: 'minmax(6rem, 2fr)',
    cell: ({ groups }) => groups.join(', ') || <span class="quiet">none</span>,
  },
];

export function Users() {
  const { data, error, reload } = useResource('status', api.status);
  return (
    <>
      <header class="head">
        <h1>Users</h1>
      </header>
      {data === undefined &&
        (error === undefined ? <Loading /> : <Failed why={error} retry={reload} />)}
      {data?.hasUsers === false && (
        <Empty title="The broker keeps no users itself">
          It does with an authenticator of the type <code>store</code> in its configuration.
        </Empty>
      )}
      {data?.hasUsers && <KeptUsers />}
    </>
  );
}

function KeptUsers() {
  const search = place.value.query.get('search') ?? '';
  const changes = useSignal(0);
  const chosen = useSignal<User | null>(null);
  const changed = (): void => {
    chosen.value = null;
    changes.value += 1;
  };
  return (
    <div class="beside">
      <section>
        <search class="filters">
          <label class="field wide">
            Name
            <input
              type="search"
              value={search}
              placeholder="All"
              onInput={event => refine({ search: event.currentTarget.value })}
            />
          </label>
        </search>
        <LongList
          label="Users"
          noun="user"
          list={`${changes.value} ${search}`}
          columns={columns(user => {
            chosen.value = user;
          })}
          keyOf={({ name }) => name}
          load={(offset, limit, signal, cursor) =>
            api.users({ search, offset, limit, cursor }, signal)
          }
          empty={<Empty title={search === '' ? 'There are no users yet' : 'No matching users'} />}
        />
      </section>
      {mayWrite.value && (
        <UserForm key={chosen.value?.name ?? changes.value} user={chosen.value} changed={changed} />
      )}
    </div>
  );
}

interface FormProps {
  /** The user to edit; null for a new user. */
  readonly user: User | null;
  /** Called after saving or cancelling. */
  readonly changed: () => void;
}

function UserForm({ user, changed }: FormProps) {
  const save = async (fields: FormData): Promise<void> => {
    const name = user?.name ?? textOf(fields, 'name');
    const password = textOf(fields, 'password');
    const groups = textOf(fields, 'groups')
      .split(/[\s,]+/)
      .filter(Boolean);
    const isDone = await attempt(`${name} is ${user === null ? 'added' : 'changed'}`, () =>
      user === null
        ? api.addUser({ name, password, groups })
        : api.changeUser({ name, password: password || undefined, groups }),
    );
    if (isDone) changed();
  };
  const remove = async ({ name }: User): Promise<void> => {
    if (!(await ask(`Remove ${name}?`, 'Clients with this name are disconnected.', 'Remove')))
      return;
    if (await attempt(`${name} is removed`, () => api.removeUser(name))) changed();
  };
  return (
    <SideForm
      title={user === null ? 'Add a user' : `Change ${user.name}`}
      isWanted={user !== null}
      onSubmit={save}
    >
      {user === null && <TextField label="Name" name="name" isRequired />}
      <label class="field">
        {user === null ? 'Password' : 'New password, if it is to change'}
        <input
          name="password"
          type="password"
          required={user === null}
          autocomplete="new-password"
        />
      </label>
      <TextField
        label="Groups, for access rules"
        name="groups"
        value={user?.groups.join(', ')}
        placeholder="None"
      />
      <div class="actions">
        {user !== null && (
          <>
            <button type="button" class="danger" onClick={() => void remove(user)}>
              Remove
            </button>
            <button type="button" onClick={changed}>
              Cancel
            </button>
          </>
        )}
        <button type="submit" class="primary">
          {user === null ? 'Add' : 'Save'}
        </button>
      </div>
      {user !== null && (
        <a class="small" href={linkTo('/explain', { username: user.name })}>
          What may it do?
        </a>
      )}
    </SideForm>
  );
}
