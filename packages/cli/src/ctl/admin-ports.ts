/** The usual ports of the admin listener: the default, and the one for machines where that is taken. */
export const adminPorts: readonly [number, number] = [9090, 9883];
