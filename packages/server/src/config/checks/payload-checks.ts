/** Turns tables of `[[schemas]]` into checks, and finds their faults. Importing this loads ajv. */

import { schemasMax } from '@godwit/admin/schema-keys';
import type { PayloadSchema } from '@godwit/broker';
import { parseTopicFilter } from '@godwit/protocol';
import { systemClock } from '@godwit/runtime';
import { BoundedMap } from '@godwit/runtime/internal';
import { checkPayload } from '../../json-schema/check-payload.ts';
import { compileSchema, type Validator } from '../../json-schema/compile-schema.ts';
import type { SchemaConfig } from '../config.ts';
import { type Fault, faultOf } from '../config-error.ts';
import { textOf } from '../files/security-files.ts';

interface SchemaFault extends Fault {
  readonly path: readonly string[];
  /** Meant to follow the path. */
  readonly message: string;
}

/** Compiled schemas by text, least recently used first. Each change of a setting asks for all. */
const compiled = new BoundedMap<string, Validator>(schemasMax + 32);

/** Rejects with an error whose message is meant to follow the key `file` or `schema`. */
export async function payloadCheck(table: SchemaConfig): Promise<PayloadSchema['check']> {
  const { file, schema, bytesMax } = table;
  const text = schema ?? textOf(file!);
  let validator = compiled.get(text);
  if (validator === undefined) {
    // Clients are served between two schemas.
    await new Promise<void>(next => systemClock.defer(next));
    try {
      validator = compileSchema(text);
    } catch (error) {
      const subject = file === undefined ? '' : `is ${JSON.stringify(file)}, which `;
      throw new Error(`${subject}cannot be used: ${(error as Error).message}`);
    }
  }
  compiled.set(text, validator);
  return payload => checkPayload(validator, payload, bytesMax);
}

/** @param readsFiles false leaves the schemas in files unchecked */
export async function schemaFaults(
  tables: readonly SchemaConfig[],
  readsFiles: boolean,
): Promise<SchemaFault[]> {
  const faults: SchemaFault[] = [];
  const names = new Set<string>();
  for (const [at, table] of tables.entries()) {
    const { name, filter, file, schema } = table;
    const add = (key: string, message: string): void =>
      void faults.push({ path: ['schemas', `${at}`, key], message });
    if (!/^\w[\w.-]*$/.test(name)) add('name', 'may have only letters, digits, ".", "_" and "-"');
    else if (names.has(name)) add('name', `is "${name}" for the second time`);
    names.add(name);
    if (parseTopicFilter(filter)?.share !== null) {
      add('filter', 'must be a topic filter without $share');
    }
    if (file !== undefined && schema !== undefined) add('schema', 'cannot stand beside file');
    else if (file === undefined && schema === undefined) {
      add('schema', readsFiles ? 'is missing; give it or file' : 'is missing');
    } else if (readsFiles || file === undefined) {
      const key = file === undefined ? 'schema' : 'file';
      await payloadCheck(table).catch(error =>
        faults.push({ path: ['schemas', `${at}`, key], ...faultOf(error) }),
      );
    }
  }
  return faults;
}
