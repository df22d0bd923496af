/** A subcommand for `runCommand`: an argument parser and an action. */
import type { Command } from 'commander';

export interface CliCommand {
  /** Describes the arguments; its options' values are what `run` gets. */
  readonly parser: Command;
  /** @returns the exit code */
  run(): Promise<number>;
}
