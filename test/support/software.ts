/**
 * A minimal MQTT client interface that even command-line tools can implement, so that each test
 * case is written once and runs with every client.
 */

/** 3 is MQTT 3.1, 4 is 3.1.1, 5 is 5.0. */
export type Version = 3 | 4 | 5;
export type QoS = 0 | 1 | 2;

export const versionNames = { 3: '3.1', 4: '3.1.1', 5: '5.0' } as const;
export const allVersions: readonly Version[] = [3, 4, 5];
export const allQoS: readonly QoS[] = [0, 1, 2];

export interface Outgoing {
  readonly topic: string;
  readonly payload: string | Uint8Array;
  readonly qos: QoS;
  readonly retain?: boolean;
}

export interface Incoming {
  readonly topic: string;
  readonly payload: Buffer;
  readonly qos: number;
  readonly retain: boolean;
}

export interface OpenOptions {
  readonly version: Version;
  /** At most 23 bytes, which is what 3.1 allows. Default: a fresh one. */
  readonly clientId?: string;
  /** False resumes the session and keeps it after the connection. Default: true. */
  readonly clean?: boolean;
  /** Subscribed right after connecting. Default: none. */
  readonly filters?: readonly string[];
  /** The QoS of all `filters`. Default: 0. */
  readonly qos?: QoS;
  readonly will?: Outgoing;
}

/** A client that is connected and whose filters the server has granted. */
export interface OpenClient extends AsyncDisposable {
  /** Session Present from CONNACK; undefined if the client does not expose it. */
  readonly sessionPresent: boolean | undefined;
  /** Resolves when the server has the message, as far as its QoS lets anyone know. */
  publish(message: Outgoing): Promise<void>;
  /** Waits for the next `count` messages, with a timeout. */
  take(count: number): Promise<Incoming[]>;
  /** Leaves with DISCONNECT. */
  close(): Promise<void>;
  /** Breaks the connection without DISCONNECT. */
  cut(): Promise<void>;
}

export interface Software extends AsyncDisposable {
  /** The name in test titles. Short enough to prefix a client identifier. */
  readonly name: string;
  /** Why the software cannot run here; false if it can. */
  readonly missing: string | false;
  /** Versions in which `close` says DISCONNECT with 0x04, which has the will published. */
  readonly closesWithWill: readonly Version[];
  /** Connects to 127.0.0.1. */
  open(port: number, options: OpenOptions): Promise<OpenClient>;
}

let serial = 0;

/** A client id that no other client of this test file has. */
export function freshClientId(software: string): string {
  serial += 1;
  return `${software}-${serial}`;
}

/** Seconds that sessions of 5.0 outlive their connections in these tests. */
export const sessionExpirySeconds = 600;
