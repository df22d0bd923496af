/** Sums up an import of users in a sentence. */
import type { ImportAnswer } from '../import-answer.ts';

export function importSummary(answer: ImportAnswer): string {
  const clients = answer.changed > 0 || answer.disconnected ? answer.disconnected : undefined;
  if (clients === undefined) return usersSummary(answer);
  return `${usersSummary(answer)} Clients to disconnect: ${clients.toLocaleString('en')}.`;
}

function usersSummary({ added, changed, unchanged, generated, superusers }: ImportAnswer): string {
  const [first, second, third, passwords] = [added, changed, unchanged, generated].map(count =>
    count.toLocaleString('en'),
  );
  const users = `Users: ${first} new, ${second} changed, ${third} unchanged.`;
  if (superusers === undefined) return `${users} Generated passwords: ${passwords}.`;
  const rights = `${users} New users may do only what this broker’s rules allow.`;
  if (superusers.length === 0) return rights;
  const names = superusers.slice(0, 10).map(name => JSON.stringify(name));
  const more =
    superusers.length > names.length ? ` and ${superusers.length - names.length} more` : '';
  return `${rights} That includes EMQX’s superusers: ${names.join(', ')}${more}.`;
}
