/** Lists the stored users and those of password files, with a summary of their rights. */
import { listText } from '@godwit/admin/wording';
import { useState } from 'preact/hooks';
import type { User } from '../../api/answers.ts';
import { api } from '../../api/api.ts';
import { ApiError } from '../../api/request.ts';
import { rightsSummary } from '../../format/rule-words.ts';
import { useResource } from '../../live/resource.ts';
import { useSettled } from '../../live/settled.ts';
import { type Column, LongList } from '../../parts/long-list.tsx';
import { attempt } from '../../parts/notices.tsx';
import { AccessWarnings } from '../../parts/problems/alarms.tsx';
import { saveFile } from '../../parts/save-file.ts';
import { SearchField } from '../../parts/search-field.tsx';
import { Empty, Failed, Loading } from '../../parts/states.tsx';
import { linkTo, place } from '../../router.ts';
import { mayGrant, mayRead } from '../../session.ts';
import { ManyUsersDialog, type UserFilter } from './many-users-dialog.tsx';
import { UserImport } from './user-import.tsx';

const none = <span class="quiet">none</span>;

const columns: readonly Column<User>[] = [
  { title: 'Name', cell: ({ name }) => <a href={linkTo('/user', { name })}>{name}</a> },
  { title: 'Rights', cell: rightsOf },
  { title: 'Groups', isMinor: true, cell: ({ groups }) => groups.join(', ') || none },
  {
    title: 'Attributes',
    isMinor: true,
    cell: ({ attributes = {} }) =>
      Object.entries(attributes)
        .map(pair => pair.join('='))
        .join(', ') || none,
  },
  {
    title: 'Kept in',
    isMinor: true,
    cell: ({ file }) =>
      file === undefined ? 'the broker' : <span title={file}>a password file</span>,
  },
];

function rightsOf({ disabled, access }: User) {
  const states = [disabled ? 'disabled' : [], access?.isBanned ? 'banned' : []].flat();
  if (states.length > 0) return <b class="refused">{listText(states)}</b>;
  if (access === undefined) return '';
  if (access.differsByLogin) return <b class="warning">depend on how it signs in</b>;
  if (!access.isRestricted) return 'all that is not denied';
  return access.actions.length > 0 ? (
    rightsSummary(access.topics)
  ) : (
    <b class="warning">no rights</b>
  );
}

/** Resolves with null if the broker has neither a user store nor a password file. */
function firstPage(signal: AbortSignal): Promise<{ readonly hasStore: boolean } | null> {
  return api.users({ limit: 1 }, signal).catch(error => {
    if (error instanceof ApiError && error.status === 409) return null;
    throw error;
  });
}

async function exportUsers(): Promise<void> {
  saveFile('users.csv', (await api.exportUsers()).csv);
}

export function Users() {
  const { data, error, reload } = useResource('users', firstPage);
  if (mayGrant.value && place.value.query.has('import')) return <UserImport />;
  return (
    <>
      <header class="head">
        <h1>Users</h1>
        {data?.hasStore && (
          <div class="actions">
            <button type="button" onClick={() => void attempt('Exported', exportUsers)}>
              Export
            </button>
            {mayGrant.value && (
              <>
                <a class="button" href={linkTo('/users', { import: true })}>
                  Import
                </a>
                {mayRead.value && (
                  <a class="button" href={linkTo('/connect')}>
                    Connect a device
                  </a>
                )}
                <a class="button" href={linkTo('/user')}>
                  New user or device
                </a>
              </>
            )}
          </div>
        )}
      </header>
      <AccessWarnings />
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

/** Reads a search such as `meter site=north group:pumps`. A value with spaces stands in quotes. */
function filterOf(search: string): UserFilter {
  const attr: Record<string, string> = {};
  let group: string | undefined;
  const rest = search.replace(
    /(?<=^|\s)(?:group:|([\w.-]+)=)(?:"([^"]*)"|(\S+))/g,
    (_, name, quoted, plain) => {
      if (name === undefined) group = quoted ?? plain;
      else attr[name] = quoted ?? plain;
      return '';
    },
  );
  return { search: rest.trim(), group, attr };
}

function UserList({ hasStore }: { readonly hasStore: boolean }) {
  const search = useSettled(place.value.query.get('search') ?? '').trim();
  const [isChanging, setChanging] = useState(false);
  const [changes, setChanges] = useState(0);
  const expiring = place.value.query.has('expiring');
  return (
    <>
      <search class="filters">
        <SearchField label="Search by name, attribute=value or group:name" />
        {mayGrant.value && hasStore && (
          <button
            type="button"
            disabled={search === '' || expiring}
            onClick={() => setChanging(true)}
          >
            Change these users
          </button>
        )}
      </search>
      {isChanging && (
        <ManyUsersDialog
          where={filterOf(search)}
          onChanged={() => setChanges(changes + 1)}
          onClose={() => setChanging(false)}
        />
      )}
      {expiring && (
        <p class="total">
          These users have a certificate or an old password that expires soon.{' '}
          <a href={linkTo('/users')}>Show all users</a>
        </p>
      )}
      <LongList
        label="Users"
        noun="user"
        list={`${changes} ${expiring} ${search}`}
        columns={columns}
        keyOf={({ name, file }) => `${file} ${name}`}
        load={(offset, limit, signal, cursor) =>
          api.users(
            { ...filterOf(search), expiring, offset, limit, cursor, sort: 'name', access: true },
            signal,
          )
        }
        empty={
          <Empty
            title={search === '' && !expiring ? 'There are no users yet' : 'No matching users'}
          />
        }
      />
    </>
  );
}
