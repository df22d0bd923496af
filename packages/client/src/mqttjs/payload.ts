/** The types of payloads. They compile with and without Node's type declarations. */

/** The part of Node's buffer class that payloads have on every platform. */
export type MqttJsPayload = Uint8Array & { toString(encoding?: string): string };

/** The payload that listeners get: Node's buffer class in a program that has Node's types. */
export type MessagePayload =
  typeof globalThis extends Record<'Buffer', { concat(list: never): infer Bytes }>
    ? Bytes
    : MqttJsPayload;
