/** Removes many retained messages or sessions, after showing how many and asking. */
import { createInterface } from 'node:readline';
import { withProgress } from '../progress.ts';
import { UsageError } from '../usage-error.ts';
import { ApiError } from './admin-client.ts';
import { type CtlOption, type CtlValues, option, print, say } from './ctl-command.ts';

export const removalOptions: readonly CtlOption[] = [
  option('-y, --yes', 'do not ask'),
  option('--dry-run', 'only list what would be removed'),
];

const shownMax = 10;
/** More single requests than this would take long, and crowd other entries out of the audit log. */
const singleMax = 1000;

interface Removal {
  /** The items in the plural, such as `retained messages`. */
  readonly what: string;
  readonly names: readonly string[];
  /** @returns false if the item has to stay after all */
  remove(name: string): Promise<boolean>;
  /** Removes all items that match by now, in one request. @returns their number */
  removeMatching?(): Promise<number>;
}

export async function removeMany(
  { what, names, remove, removeMatching }: Removal,
  { yes, dryRun, json }: CtlValues,
): Promise<void> {
  if (dryRun && json) return print({ matched: names });
  const shown = dryRun ? names : names.slice(0, shownMax);
  const lines = shown.map(name => `  ${JSON.stringify(name).replace(/\p{Cc}/gu, '�')}\n`);
  if (shown.length < names.length) lines.push(`  and ${names.length - shown.length} more\n`);
  (dryRun ? process.stdout : process.stderr).write(
    `${what} that match: ${names.length}\n${lines.join('')}`,
  );
  if (dryRun) return;
  if (names.length > 0 && !yes && !(await isConfirmed()))
    throw new UsageError('nothing was removed; answer yes, or give --yes');
  let removed = 0;
  const removeAll = async (): Promise<void> => {
    if (removeMatching && names.length > singleMax) removed = await removeMatching();
    else for (const name of names) if (await remove(name).catch(unlessGone)) removed += 1;
  };
  try {
    await withProgress('removing', removeAll(), { status: () => `${removed} of ${names.length}` });
  } finally {
    if (json) print({ removed });
    else say(`${what} removed: ${removed}`);
  }
}

function unlessGone(error: unknown): false {
  if (error instanceof ApiError && error.status === 404) return false;
  throw error;
}

export async function isConfirmed(): Promise<boolean> {
  process.stderr.write('Remove them? (yes, no) [no] ');
  const reader = createInterface({ input: process.stdin });
  const { value = '' } = await reader[Symbol.asyncIterator]().next();
  reader.close();
  if (!process.stdin.isTTY) process.stderr.write('\n');
  return /^y(es)?$/i.test(value.trim());
}
