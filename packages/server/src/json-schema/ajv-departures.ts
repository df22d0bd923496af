/** Rewrites the parts of a schema that ajv would read differently from the standard, or refuse. */

type Schema = Record<string, unknown>;

/** The keywords whose values are data, and those whose members are schemas under any name. */
const dataKeywords = ['enum', 'const', 'default', 'examples'];
const tableKeywords = [
  'properties',
  'patternProperties',
  'definitions',
  '$defs',
  'dependencies',
  'dependentSchemas',
];

/** Changes the schema in place. @param isOld up to draft-07, where `$ref` hides the keywords beside it */
export function avoidAjvDepartures(part: unknown, isOld: boolean): void {
  if (typeof part !== 'object' || part === null) return;
  const schema = part as Schema;
  for (const [keyword, value] of Object.entries(schema)) {
    if (dataKeywords.includes(keyword)) continue;
    const isTable = tableKeywords.includes(keyword);
    for (const inner of isTable ? Object.values(value ?? {}) : [value])
      avoidAjvDepartures(inner, isOld);
  }
  // OpenAPI 3.0 gives `nullable` a meaning only beside `type`, as ajv does; elsewhere ajv refuses it.
  if (
    typeof schema.nullable !== 'object' &&
    (schema.nullable !== true || schema.type === undefined)
  ) {
    delete schema.nullable;
  }
  if (typeof schema.$ref === 'string' && typeof schema.$id === 'string')
    separateIdFromRef(schema, isOld);
  // ajv skips a member of this name.
  const hidden = Object.getOwnPropertyDescriptor(schema.properties ?? {}, '__proto__');
  if (hidden !== undefined) {
    schema.patternProperties = {
      '^(?:__proto__)$': hidden.value,
      ...(schema.patternProperties as Schema),
    };
  }
}

function separateIdFromRef(schema: Schema, isOld: boolean): void {
  if (!isOld) {
    schema.allOf = [...((schema.allOf as unknown[]) ?? []), { $ref: schema.$ref }];
    delete schema.$ref;
  } else if (schema.definitions === undefined && !String(schema.$id).startsWith('#')) {
    // Generators put `$id`, `$ref` and `definitions` at the top, and refer to them by that `$id`.
    delete schema.$id;
  }
}
