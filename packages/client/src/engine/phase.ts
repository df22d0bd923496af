/** The phases of a connection, in their order. Packets are read in `connecting` and `open`. */

export const connecting = 0;
/** The server has accepted the client, which is still checking the server's proof. */
export const verifying = 1;
export const open = 2;
/** The program has closed the client, and the stream is ending. */
export const ending = 3;
export const down = 4;
