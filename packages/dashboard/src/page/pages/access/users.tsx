/** Lists the stored users and those of password files, beside the form that adds or changes one. */
import { useSignal } from '@preact/signals';
import type { User } from '../../api/answers.ts';
import { api } from '../../api/api.ts';
import { ApiError } from '../../api/request.ts';
import { counted } from '../../format/units.ts';
import { useResource } from '../../live/resource.ts';
import { type Column, LongList } from '../../parts/long-list.tsx';
import { SearchField } from '../../parts/search-field.tsx';
import { Empty, Failed, Loading } from '../../parts/states.tsx';
import { place } from '../../router.ts';
import { mayGrant } from '../../session.ts';
import { UserForm } from './user-form.tsx';

const none = <span class="quiet">none</span>;

const columns = (change: (user: User) => void): readonly Column<User>[] => [
  {
    title: 'Name',
    width: 'minmax(8rem, 3fr)',
    cell: user =>
      mayGrant.value && user.file === undefined ? (
        <button type="button" class="link" onClick={() => change(user)}>
          {user.name}
        </button>
      ) : (
        user.name
      ),
  },
  { title: 'Groups', width: 'minmax(4rem, 2fr)', cell: ({ groups }) => groups.join(', ') || none },
  {
    title: 'Attributes',
    width: 'minmax(4rem, 2fr)',
    isMinor: true,
    cell: ({ attributes = {} }) =>
      Object.entries(attributes)
        .map(pair => pair.join('='))
        .join(', ') || none,
  },
  {
    title: 'Access',
    width: 'minmax(5rem, 2fr)',
    cell: ({ file, disabled, rules = [] }) => {
      if (file !== undefined)
        return (
          <span class="quiet" title={file}>
            read-only, from a file
          </span>
        );
      if (disabled) return <b class="refused">revoked</b>;
      return rules.length > 0 ? (
        counted(rules.length, 'own rule')
      ) : (
        <span class="quiet">no own rules</span>
      );
    },
  },
];

/** Resolves with null if the broker has neither a user store nor a password file. */
function firstPage(signal: AbortSignal): Promise<{ readonly hasStore: boolean } | null> {
  return api.users({ limit: 1 }, signal).catch(error => {
    if (error instanceof ApiError && error.status === 409) return null;
    throw error;
  });
}

export function Users() {
  const { data, error, reload } = useResource('users', firstPage);
  return (
    <>
      <header class="head">
        <h1>Users</h1>
      </header>
      {data === undefined &&
        (error === undefined ? <Loading /> : <Failed why={error} retry={reload} />)}
      {data && <UserList hasStore={data.hasStore} />}
      {(data === null || data?.hasStore === false) && (
        <Empty title="The broker keeps no users itself">
          It does with an authenticator of the type <code>store</code> in its configuration.
        </Empty>
      )}
    </>
  );
}

function UserList({ hasStore }: { readonly hasStore: boolean }) {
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
          <SearchField label="Search" />
        </search>
        <LongList
          label="Users"
          noun="user"
          list={`${changes.value} ${search}`}
          columns={columns(user => {
            chosen.value = user;
          })}
          keyOf={({ name, file }) => `${file} ${name}`}
          load={(offset, limit, signal, cursor) =>
            api.users({ search, offset, limit, cursor }, signal)
          }
          empty={<Empty title={search === '' ? 'There are no users yet' : 'No matching users'} />}
        />
      </section>
      {mayGrant.value && hasStore && (
        <UserForm key={chosen.value?.name ?? changes.value} user={chosen.value} changed={changed} />
      )}
    </div>
  );
}
