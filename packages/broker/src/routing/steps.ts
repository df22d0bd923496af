/**
 * The way in which a feature takes part in publishing. Each route has a list of steps, and every
 * message passes them, whoever has sent it. A route without steps may use the fast lane.
 */
import type { ClientInfo, RefusalCode } from '../hooks/hook-types.ts';
import type { MessageInit } from '../message/encode-message.ts';
import type { Message } from '../message/message.ts';

/** The origin of a message. Flows and the HTTP API count as the program. */
export type Sender =
  | { readonly kind: 'program' }
  | {
      readonly kind: 'client' | 'will';
      readonly client: ClientInfo;
      /** The client's verified user name; null for an anonymous client. */
      readonly owner: string | null;
      /** When a trusted site accepted the message; 0 or absent for any other message. */
      readonly acceptedAtMs?: number | undefined;
      /** Present for a will from an earlier run or another home, whose `client` has only an identifier. */
      readonly restored?: { readonly storedClient?: Uint8Array | undefined } | undefined;
    };

export const program: Sender = { kind: 'program' };

/** A step's refusal of a message. */
export class Rejection {
  readonly reasonCode: RefusalCode;
  /** The reason as the client reads it. */
  readonly reasonString: string | undefined;
  /** The reason as the operator and the program read it. */
  readonly text: string;
  /** A message to publish in place of a client's refused one; null for none. */
  readonly substitute: MessageInit | null;
  /** A schema asks to disconnect an MQTT 3 client, because its acknowledgements cannot refuse. */
  readonly disconnectsMqtt3: boolean;

  constructor(
    reasonCode: RefusalCode,
    reasonString: string | undefined,
    text: string,
    substitute: MessageInit | null,
    disconnectsMqtt3: boolean = false,
  ) {
    this.reasonCode = reasonCode;
    this.reasonString = reasonString;
    this.text = text;
    this.substitute = substitute;
    this.disconnectsMqtt3 = disconnectsMqtt3;
  }
}

export interface Step {
  /**
   * Runs when a message arrives, before any delay. It may run the program's code, which can throw
   * or change subscriptions, so callers refresh the route afterwards. A refused will is dropped.
   * @returns the message, a changed copy that is valid until the next call, or a refusal
   */
  before?(message: Message, sender: Sender): Message | Rejection;
  /**
   * Runs once a message is distributed, to store something for it. That counts for the publisher's
   * account, and the acknowledgement waits until it is durable.
   */
  after?(message: Message): void;
}

/** A feature that adds a step to some topics. */
export interface StepSource {
  /** Called once for each route, and again after `Router.resetRoutes`. */
  stepFor(topic: string): Step | null;
}

/** Passes a message through each step's `before`, until one refuses it. */
export function runSteps(
  steps: readonly Step[],
  message: Message,
  sender: Sender,
): Message | Rejection {
  let current = message;
  for (const step of steps) {
    const result = step.before?.(current, sender) ?? current;
    if (result instanceof Rejection) return result;
    current = result;
  }
  return current;
}
