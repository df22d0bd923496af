/** The keys of a schema, stored or in `[[schemas]]`. The server and the dashboard both read them. */
import { integer, type Keys, oneOf, path, text } from '@godwit/runtime/config-keys';

export const schemasMax = 256;

/** A table of `[[schemas]]`. It has either `file` or `schema`. */
export interface SchemaConfig {
  readonly name: string;
  readonly filter: string;
  readonly file?: string | undefined;
  readonly schema?: string | undefined;
  readonly onMismatch: 'refuse' | 'disconnect' | 'mark';
  readonly bytesMax: number;
}

export const schemaKeys: Keys<SchemaConfig> = {
  name: {
    type: text(64),
    isRequired: true,
    help: 'Shown with each mismatch: letters, digits, `.`, `_` and `-`.',
  },
  filter: {
    type: text(8192),
    isRequired: true,
    help: 'The schema checks the payloads of the topics that match this filter.',
  },
  file: {
    type: path,
    help: 'A JSON Schema of a draft from 04 to 2020-12. It is read again when it changes.',
  },
  schema: { type: text(131_072), help: 'The JSON Schema as text, in place of `file`.' },
  onMismatch: {
    type: oneOf(['refuse', 'disconnect', 'mark']),
    default: 'refuse',
    help:
      '`refuse` publishes the message only below `$rejected/`. `disconnect` also closes the ' +
      'connection of an MQTT 3 publisher. `mark` delivers the message with the user ' +
      'property `schema-error`.',
  },
  bytesMax: {
    type: integer(1, 1_048_576),
    default: 65_536,
    help: 'A larger payload does not match.',
  },
};
