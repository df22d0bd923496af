/** The stages in the life of a connection. */

/**
 * `open` begins with CONNACK, `closing` with the decision to close, `closed` when the stream is.
 */
export const Phase = { connecting: 0, open: 1, closing: 2, closed: 3 } as const;
export type Phase = (typeof Phase)[keyof typeof Phase];
