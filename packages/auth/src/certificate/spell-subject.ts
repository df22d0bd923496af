/** Respells a certificate's subject for rules and sessions that were written for other software. */

export const subjectFormats = ['compatible', 'rfc4514', 'mosquitto', 'legacy'] as const;
export type SubjectFormat = (typeof subjectFormats)[number];

/** @param subject as RFC 4514 writes it */
export function spellSubject(subject: string, format: SubjectFormat): string {
  if (format === 'mosquitto') return asMosquitto(subject);
  const isGrouped = format === 'legacy' || (format === 'compatible' && groupsWithoutLoss(subject));
  return isGrouped ? groupedByType(subject) : subject;
}

/**
 * Whether the subject has no `+`, and its parts of one type are adjacent. Every grouped name has this
 * form too, so it cannot equal the RFC 4514 name of a subject that fails this check.
 */
function groupsWithoutLoss(subject: string): boolean {
  const structure = subject.replace(/\\./gs, '');
  const types = structure.split(',').map(part => part.split('=')[0]);
  const runs = types.filter((type, at) => type !== types[at - 1]);
  return !structure.includes('+') && new Set(runs).size === runs.length;
}

/** Mosquitto leaves `=` unescaped, and writes each byte outside printable ASCII as `\C3`. */
function asMosquitto(subject: string): string {
  return subject
    .replace(/\\./g, escaped => (escaped === '\\=' ? '=' : escaped))
    .replace(/[^ -~]+/g, text =>
      Buffer.from(text).toString('hex').toUpperCase().replace(/../g, '\\$&'),
    );
}

/** The spelling of version 0.1.0, in which subjects that repeat a type can share a name. */
function groupedByType(subject: string): string {
  const attributes = subject.match(/(?:\\.|[^\\,+])+/gs) ?? [];
  const byType = Map.groupBy(attributes.toReversed(), attribute => attribute.split('=')[0]);
  return [...byType.values()].reverse().flat().join(',');
}
