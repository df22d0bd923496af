/** Formats packets for people, with secrets hidden and payloads shortened. */
import { type Packet, PacketType, reasonCodeText } from '@godwit/protocol';

const payloadBytesMax = 256;

/** The fields whose values are hidden. */
const secrets = new Set(['password', 'authenticationData']);

const names: ReadonlyMap<number, string> = new Map(
  Object.entries(PacketType).map(([name, type]) => [type, name.toUpperCase()]),
);

/** A packet's fields in a form that suits JSON. `type` is the packet's name in capitals. */
export function packetFields(packet: Packet): Readonly<Record<string, unknown>> {
  const { type, ...fields } = packet;
  return { type: names.get(type), ...(readable(fields) as object), ...reasons(packet) };
}

/** Formats reason codes, as in `0x87 Not authorized`. */
function reasons(packet: Packet): object {
  const textOf = (code: number): string => reasonCodeText(code, packet.type);
  if ('reasonCode' in packet) return { reasonCode: textOf(packet.reasonCode) };
  if ('reasonCodes' in packet) return { reasonCodes: packet.reasonCodes.map(textOf) };
  return {};
}

/** A user name that is safe to show. A JWT used as a name is a secret and is masked. */
export function shownUsername(username: string | undefined): string | undefined {
  const isToken = username !== undefined && /^eyJ[\w-]+\.[\w-]+\.[\w-]*$/.test(username);
  return isToken ? '(token)' : username;
}

function readable(value: unknown, key = ''): unknown {
  if (secrets.has(key) && value !== undefined) return '(hidden)';
  if (key === 'username') return shownUsername(value as string | undefined);
  if (value instanceof Uint8Array) return bytesText(value);
  if (Array.isArray(value)) return value.map(item => readable(item));
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, child]) => [name, readable(child, name)]),
  );
}

/** Shows bytes as text if possible, otherwise as hexadecimal, and says how many were cut. */
function bytesText(bytes: Uint8Array): string {
  const shown = bytes.subarray(0, payloadBytesMax);
  const rest = bytes.length - shown.length;
  const text = isText(shown)
    ? new TextDecoder().decode(shown)
    : `0x${Array.from(shown, byte => byte.toString(16).padStart(2, '0')).join('')}`;
  return rest === 0 ? text : `${text}… (${rest} bytes more)`;
}

function isText(bytes: Uint8Array): boolean {
  try {
    new TextDecoder('utf-8', { fatal: true }).decode(bytes, { stream: true });
    return !bytes.includes(0);
  } catch {
    return false;
  }
}
