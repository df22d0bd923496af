/** The errors of a failed request, on the responder's side and on the requester's. */

import type { UserProperties } from '../call-options.ts';
import { MqttError } from '../errors.ts';
import type { Message } from '../message/message.ts';

const name = 'response-status';
const failure = 'error';

/** Marks an answer as the text of an error. */
export const failureProperties: UserProperties = [[name, failure]];

export function isFailure({ userProperties }: Message): boolean {
  return userProperties.some(([key, value]) => key === name && value === failure);
}

/** Throw it in a `respond` handler to send its message to the requester. */
export class ResponseError extends Error {
  constructor(message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = 'ResponseError';
  }
}

/** The responder answered with an error. `message` is its text; do not parse it. */
export class RequestError extends MqttError {
  readonly response: Message;

  constructor(response: Message) {
    super('request-failed');
    this.message = response.text();
    this.name = 'RequestError';
    this.response = response;
  }
}
