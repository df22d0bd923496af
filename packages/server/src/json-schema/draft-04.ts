/** Rewrites the keywords of draft-04 that later drafts of JSON Schema spell differently. */

const limits = { exclusiveMinimum: 'minimum', exclusiveMaximum: 'maximum' };

/**
 * Changes a schema of draft-04 into draft-07, in place. A member of `properties` that has the name
 * of a keyword stays as it is, because its value is an object.
 */
export function upgradeDraft04(part: unknown): void {
  if (typeof part !== 'object' || part === null) return;
  const schema = part as Record<string, unknown>;
  if (typeof schema.id === 'string') {
    schema.$id = schema.id;
    delete schema.id;
  }
  for (const [exclusive, inclusive] of Object.entries(limits)) {
    if (schema[exclusive] === false) delete schema[exclusive];
    if (schema[exclusive] !== true || typeof schema[inclusive] !== 'number') continue;
    schema[exclusive] = schema[inclusive];
    delete schema[inclusive];
  }
  for (const [name, member] of Object.entries(schema)) {
    // The items of `enum` are data.
    if (name !== 'enum' || !Array.isArray(member)) upgradeDraft04(member);
  }
}
