/** The stages in the life of a connection. */

/** Before CONNACK, after it, after we decided to close, and after the stream is gone. */
export const Phase = { connecting: 0, open: 1, closing: 2, closed: 3 } as const;
export type Phase = (typeof Phase)[keyof typeof Phase];
