/** Turns a Protobuf message into one object for a flow's expressions, with the names of its file. */
import { shortestFloat, whole } from '@godwit/protocol/sparkplug';
import type { Enum, Field, MapField, Type } from 'protobufjs';
import { toTime } from '../rules/times.ts';
import type { FlowMessage } from '../rules/variables.ts';
import type { Decoded } from './decoder.ts';
import { loadProtoType } from './proto-file.ts';

const payloadBytesMax = 1024 * 1024;
/** Two bytes of an empty message become all its defaults, so the values need a bound of their own. */
const flowValuesMax = 1_000_000;

type Message = Readonly<Record<string, unknown>>;

/** It names no type of protobufjs, so that programs compile without that optional package. */
export interface ProtobufDecoder {
  /** Changes when one of the `.proto` files does. */
  readonly digest: string;
  decode(message: Pick<FlowMessage, 'payload' | 'retain'>, valuesMax?: number): Decoded;
}

/** @throws ProtoError */
export async function openProtobuf(file: string, typeName: string): Promise<ProtobufDecoder> {
  const { type, digest } = await loadProtoType(file, typeName);
  return new TypeDecoder(type, digest);
}

class TypeDecoder implements ProtobufDecoder {
  readonly digest: string;
  readonly #type: Type;
  #values = 0;
  #valuesMax = flowValuesMax;

  constructor(type: Type, digest: string) {
    this.#type = type;
    this.digest = digest;
  }

  decode(
    { payload, retain }: Pick<FlowMessage, 'payload' | 'retain'>,
    valuesMax: number = flowValuesMax,
  ): Decoded {
    if (retain && payload.length === 0)
      return { result: 'decoded', values: [{ payload: undefined }] };
    if (payload.length > payloadBytesMax) {
      const reason = `decode: the payload has ${payload.length} bytes; at most 1 MiB is decoded`;
      return { result: 'dead', reason };
    }
    this.#values = 0;
    this.#valuesMax = valuesMax;
    try {
      // The library's reader for a Buffer is the faster one.
      const bytes = Buffer.from(payload.buffer, payload.byteOffset, payload.length);
      const message = this.#type.decode(bytes) as unknown as Message;
      return { result: 'decoded', values: [{ payload: this.#message(this.#type, message) }] };
    } catch (error) {
      const name = this.#type.fullName.slice(1);
      const reason = `decode: the payload cannot be read as ${name}: ${(error as Error).message}`;
      return { result: 'dead', reason };
    }
  }

  /** A field that can tell "absent" from its default is left out when it is absent. */
  #message(type: Type, message: Message): unknown {
    const fields = new Map<string, unknown>();
    for (const field of type.fieldsArray) {
      const { name } = field;
      const isSent = Object.hasOwn(message, name);
      const value = isSent ? message[name] : undefined;
      this.#count();
      if (field.map) fields.set(name, this.#map(field, (value ?? {}) as Message));
      else if (field.repeated) {
        const items = ((value ?? []) as unknown[]).map(item => this.#value(field, item));
        fields.set(name, items);
      } else if (isSent) fields.set(name, this.#value(field, value));
      else if (!field.hasPresence && !isMessage(field)) {
        fields.set(name, this.#value(field, field.typeDefault));
      }
    }
    if (type.fullName !== '.google.protobuf.Timestamp') return fields;
    const [seconds, nanos] = ['seconds', 'nanos'].map(name => BigInt((fields.get(name) ?? 0) as 0));
    return toTime(seconds * 1_000_000_000n + nanos, 'ns');
  }

  #map(field: Field, entries: Message): Map<string, unknown> {
    const { keyType } = field as unknown as MapField;
    const keyOf = (key: string): string => (keyType.endsWith('64') ? longKey(key, keyType) : key);
    return new Map(
      Object.entries(entries).map(([key, value]) => [keyOf(key), this.#value(field, value)]),
    );
  }

  #value(field: Field, value: unknown): unknown {
    this.#count();
    if (isMessage(field))
      return this.#message(field.resolvedType as Type, (value ?? {}) as Message);
    if (field.resolvedType)
      return (field.resolvedType as Enum).valuesById[value as number] ?? value;
    if (field.type === 'float') return shortestFloat(value as number);
    if (field.type === 'double') return Number.isFinite(value) ? value : null;
    if (field.type === 'bytes') return Uint8Array.from(value as Uint8Array);
    return field.type.endsWith('64') ? whole(BigInt(String(value))) : value;
  }

  #count(): void {
    this.#values += 1;
    if (this.#values > this.#valuesMax)
      throw new RangeError(`it has more than ${this.#valuesMax} values`);
  }
}

function isMessage({ resolvedType }: Field): boolean {
  return resolvedType !== null && 'fieldsArray' in resolvedType;
}

/** The library writes a 64-bit key of a map as eight characters, the lowest byte first. */
function longKey(key: string, type: string): string {
  if (key.length !== 8) return key;
  const bytes = Buffer.from(key, 'latin1');
  return `${/^(uint|fixed)/.test(type) ? bytes.readBigUInt64LE() : bytes.readBigInt64LE()}`;
}
