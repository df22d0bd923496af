/** The entry `@godwit/flows/protobuf`: decodes Protobuf as a flow does, without loading the flows. */
import { openProtobuf } from './decode/protobuf-decoder.ts';
import { formatJson } from './rules/exact-json.ts';

export { ProtoError } from './decode/proto-error.ts';

/**
 * Returns a function that gives the JSON of a message, or null for a deletion. That function throws
 * RangeError for a payload that it cannot read.
 *
 * @throws ProtoError
 */
export async function protobufToJson(
  file: string,
  typeName: string,
): Promise<(message: { readonly payload: Uint8Array; readonly retain: boolean }) => string | null> {
  const decoder = await openProtobuf(file, typeName);
  return message => {
    const { payload } = decoder.decodeOrThrow(message);
    return payload === undefined ? null : formatJson(payload);
  };
}
