/** Deletes retained messages, and keeps copies of the last deletion so that the user can undo it. */

import type { ApiBody } from '@godwit/admin/internal';
import { effect, type Signal, signal } from '@preact/signals';
import type { RetainedSummary } from '../../api/answers.ts';
import { api } from '../../api/api.ts';
import { count, counted } from '../../format/units.ts';
import { Icon } from '../../parts/icon.tsx';
import { notify } from '../../parts/notices.tsx';
import { ask } from '../../parts/question.tsx';
import { me } from '../../session.ts';

/** The most topics that one request deletes with copies. */
export const deletedMax = 1000;
/** The broker's copies have room for payloads of this size in total, in bytes. */
const copiedBytesMax = 4 * 1024 * 1024;
/** The question before a deletion names this many topics. */
const namesMax = 8;

/** Counts this page's deletions and their reversals. Lists of retained messages reload after each. */
export const retainedEdits: Signal<number> = signal(0);
const last = signal<{
  readonly removed: number;
  readonly copies: ApiBody<'post /retained/restore'>['copies'];
} | null>(null);

effect(() => {
  if (me.value === null) last.value = null;
});

const messages = (total: number): string => counted(total, 'retained message');

async function edit(work: () => Promise<void>): Promise<void> {
  await work().catch((error: Error) => notify(error.message, true));
  retainedEdits.value += 1;
}

function showDeletion(answer: NonNullable<typeof last.value>): void {
  last.value = answer;
  if ('missingHomes' in answer)
    notify('A home has not answered. Its messages may remain, and Undo cannot restore them.', true);
}

/** Asks, and then deletes exactly the listed messages. */
export async function deleteRetained(listed: readonly RetainedSummary[]): Promise<void> {
  const topics = listed.map(({ topic }) => topic);
  const isLarge = listed.reduce((sum, one) => sum + one.payloadBytes, 0) > copiedBytesMax;
  const names =
    topics.slice(0, namesMax).join(', ') +
    (topics.length > namesMax ? ` and ${count(topics.length - namesMax)} more` : '');
  const undoing = isLarge
    ? 'The payloads are too large to undo this for all of them.'
    : 'Undo publishes the old values again, and devices may act on them.';
  if (
    !(await ask(
      `Delete ${messages(topics.length)}?`,
      `The subscribers of ${names} get an empty message. ${undoing}`,
      'Delete',
    ))
  )
    return;
  await edit(async () => {
    showDeletion(await api.removeRetained(topics));
  });
}

/** Asks, and then deletes the retained messages that match a filter. */
export function deleteMatching(filter: string): Promise<void> {
  return edit(async () => {
    const { items, next } = await api.listRetained({ filter, limit: deletedMax });
    if (next === null) return deleteRetained(items);
    const { removed } = await api.clearRetained(filter, true);
    const text = `Each topic that matches ${filter} gets an empty message. With so many, this cannot be undone.`;
    if (!(await ask(`Delete ${messages(removed)}?`, text, 'Delete'))) return;
    showDeletion({ ...(await api.clearRetained(filter, false)), copies: [] });
  });
}

function dismiss(): void {
  last.value = null;
}

async function undo(copies: ApiBody<'post /retained/restore'>['copies']): Promise<void> {
  const answer = await api.restoreRetained(copies);
  const { restored, refused } = answer;
  const done = `Restored ${messages(restored)}.`;
  // After a failure the copies stay, so that the user can try again.
  if (refused.length > 0)
    throw new Error(`${done} ${refused[0].topic} was refused: ${refused[0].reason}`);
  if ('missingHomes' in answer) throw new Error(`${done} A home has not answered; try again.`);
  notify(
    restored < copies.length
      ? `${done} The other topics have a newer value, or the message has expired.`
      : done,
  );
  dismiss();
}

export function UndoBar() {
  if (last.value === null) return null;
  const { removed, copies } = last.value;
  return (
    <p class="notice actions">
      Deleted {messages(removed)}
      {copies.length > 0 && (
        <button type="button" onClick={() => void edit(() => undo(copies))}>
          Undo{copies.length < removed && ` for ${count(copies.length)}`}
        </button>
      )}
      <button type="button" class="plain" aria-label="Dismiss" onClick={dismiss}>
        <Icon name="close" size={16} />
      </button>
    </p>
  );
}
