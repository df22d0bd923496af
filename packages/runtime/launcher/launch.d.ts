/** Types of `launch.js`. */

export interface Command {
  /** Takes the command's arguments and resolves to the exit code. */
  main(args: readonly string[]): Promise<number>;
}

/**
 * Runs a command, on a Node that is new enough, and exits with the code that it returns.
 *
 * @param bin `import.meta.url` of the file in the package's folder `bin`
 * @param command where it is in a checkout, and in a package as it is published. With `isService`,
 *   SIGHUP, SIGUSR1 and SIGUSR2 never end the process, and SIGTERM always does
 * @param nodeOptions what Node takes at its start only; what the user has set stays
 */
export function launch(
  bin: string,
  command: { source(): Promise<Command>; built(): Promise<Command>; isService?: boolean },
  nodeOptions?: readonly string[],
): Promise<void>;
