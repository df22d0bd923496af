/** Writes the stored users as CSV, in the columns that an import reads. */
import type { Clock } from '@godwit/runtime';
import type { UserDirectory, UserInfo } from '../admin-system.ts';
import { Problem } from '../http/problem.ts';
import { byteOrderMark, csvLines } from './csv-text.ts';

/** Users that are read or written before other work gets a turn. */
const usersAtOnce = 1000;
/** Upper bound on rows times columns. */
const cellsMax = 10_000_000;

export async function exportUsers(store: UserDirectory, clock: Clock): Promise<string> {
  const users: UserInfo[] = [];
  const names = new Set<string>();
  for (const user of store.list()) {
    for (const key of Object.keys(user.attributes ?? {})) names.add(key);
    if (users.push(user) % usersAtOnce === 0) await new Promise<void>(next => clock.defer(next));
  }
  const keys = [...names].sort();
  const header = ['name', 'groups', 'clientId', 'disabled', ...keys.map(key => `attr.${key}`)];
  if (users.length * header.length > cellsMax) {
    throw new Problem(
      409,
      `the table would have more than ${cellsMax} cells; use "godwit ctl users --all --json"`,
    );
  }
  const rowOf = ({
    name,
    groups,
    clientId = '',
    disabled,
    attributes = {},
  }: UserInfo): string[] => [
    ...[name, groups.join(', '), clientId, disabled ? 'yes' : 'no'],
    ...keys.map(key => (Object.hasOwn(attributes, key) ? attributes[key] : '')),
  ];
  let csv = byteOrderMark + csvLines([header]);
  for (let at = 0; at < users.length; at += usersAtOnce) {
    csv += csvLines(users.slice(at, at + usersAtOnce).map(rowOf));
    await new Promise<void>(next => clock.defer(next));
  }
  return csv;
}
