/** The tenant that the form for a new device names, and the device's user in that tenant. */
import { api } from '../../api/api.ts';
import { call } from '../../api/request.ts';
import { useResource } from '../../live/resource.ts';
import { useSettled } from '../../live/settled.ts';
import { place } from '../../router.ts';

export type Attributes = Readonly<Record<string, string>>;

export const placeholder: RegExp = /\$\{(.+?)\}/g;

export const isLevel = (text: string): boolean => /^[^$/+#][^/+#]*$/.test(text);

export function variablesOf(mountPoint: string): string[] {
  return Array.from(mountPoint.matchAll(placeholder), ([, key]) => key).filter(
    key => key !== 'commonName',
  );
}

/**
 * The values of a mount point's variables: those that were typed, or else those of the tenant whose
 * page has led here. A field may also hold the whole mount point, as the other pages show it.
 */
export function chosenAttributes(mountPoint: string): Attributes {
  const { query } = place.value;
  const levels = mountPoint.split('/');
  const valueAt = (key: string, at: number): string | undefined => {
    const typed = query.get(`attr.${key}`)?.trim();
    if (!typed) return query.get('tenant')?.split('/')[at];
    const parts = typed.replace(/\/?$/, '/').split('/');
    const isWhole =
      parts.length === levels.length &&
      levels.every((level, index) => level.includes('${') || level === parts[index]);
    return isWhole ? parts[at] : typed;
  };
  const pairs = levels.flatMap((level, at) =>
    variablesOf(level).map(key => [key, valueAt(key, at)]),
  );
  return Object.fromEntries(pairs.filter(([, value]) => value));
}

/** The user of this name; undefined if there is none, or while that is unknown. */
function useUser(name: string) {
  const search = useSettled(name);
  const users = useResource(search, async signal =>
    search === '' ? [] : (await api.users({ search, sort: 'name' }, signal)).items,
  ).data;
  return users?.find(one => one.name === name);
}

/**
 * The device's user in the chosen tenant. All tenants share one list of users, so a name that
 * another tenant has taken gets the chosen tenant as its prefix.
 * @param pattern the listener's mount point, with its variables
 */
export function useDeviceUser(name: string, pattern: string, hasUsers: boolean) {
  const chosen = chosenAttributes(pattern);
  const isElsewhere = (user: ReturnType<typeof useUser>): boolean =>
    user !== undefined && variablesOf(pattern).some(key => user.attributes?.[key] !== chosen[key]);
  const namesake = useUser(hasUsers ? name : '');
  const isTaken = isElsewhere(namesake);
  const prefix = Object.values(chosen).map(value => `${value.replace(/[^\w.-]/g, '_')}-`);
  const username = isTaken ? prefix.join('') + name : name;
  const prefixed = useUser(isTaken ? username : '');
  return {
    username,
    isTaken,
    exists: isTaken ? Boolean(prefixed) && !isElsewhere(prefixed) : Boolean(namesake),
  };
}

interface Props {
  readonly mountPoint: string;
  readonly attributes: Attributes;
}

/** Warns if the tenant's name is unusable, or if it has neither a client nor a user, as after a typo. */
export function TenantCheck({ mountPoint, attributes: attr }: Props) {
  const values = Object.values(attr);
  const isUsable = values.every(isLevel);
  const settled = useSettled(mountPoint);
  const { data } = useResource(`${settled} ${settled === mountPoint}`, async signal => {
    if (settled !== mountPoint || values.length === 0 || mountPoint.includes('${')) return null;
    const [users, own, all] = await Promise.all([
      api.users({ attr, limit: 1 }, signal),
      call('get /tenants', { query: { mountPoint }, signal }),
      call('get /tenants', { query: { limit: 1000 }, signal }),
    ]);
    const similar = all.items.find(
      one => one.mountPoint.toLowerCase() === mountPoint.toLowerCase(),
    );
    return users.items.length + own.items.length === 0 ? { similar } : null;
  });
  if (!isUsable)
    return (
      <p class="caution">
        A tenant’s name is one level of a topic: it has no /, + or #, and does not begin with $.
      </p>
    );
  if (!data) return null;
  return (
    <p class="caution">
      <code>{mountPoint}</code> has no user and no client yet, so this device starts a new tenant.
      {data.similar && ` Did you mean ${data.similar.mountPoint}? Capitals count.`}
    </p>
  );
}
