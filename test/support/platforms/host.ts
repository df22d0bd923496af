/** A system with its own processes and network, on which a test types shell commands. */
import { equal, ok } from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Fixture } from '@godwit/testkit/fixture';
import { isShownAs, shellExamplesOf } from '../../../tools/docs/shell-examples.ts';
import { skipWhereMissing } from '../installed.ts';

/** The `skip` option of a test that needs a host. */
export function skipWithoutRoot(): ReturnType<typeof skipWhereMissing> {
  return skipWhereMissing(
    spawnSync('unshare', ['--mount', 'true']).status !== 0 && 'needs root and namespaces',
  );
}

/** The answers to the two questions for a new password. */
export const password: readonly string[][] = [
  ['Password:', 'secret'],
  ['Again:', 'secret'],
];

export abstract class Host extends Fixture {
  /** The program and arguments that run `script` on the host, as root. */
  protected abstract command(script: string): [string, string[]];

  /** Resolves to all output. Rejects with it if the script fails. */
  async run(script: string, input = ''): Promise<string> {
    const program = this.spawn(...this.command(`exec 2>&1; ${script}`)).input(input);
    if ((await program.outcome).code !== 0) throw new Error(`${script}\n${program.output}`);
    return program.output;
  }

  /** Repeats a command until it succeeds. */
  async until(command: string): Promise<void> {
    await this.run(`timeout 280 sh -c ${quoted(`until ${command}; do sleep 0.2; done`)}`);
  }

  /** Runs a script on a terminal, and answers each question in turn. @returns the screen */
  async converse(script: string, dialogue: readonly string[][]): Promise<string> {
    const terminal = this.spawn(
      ...this.command(`script -qec ${quoted(`set -e; ${script}`)} /dev/null`),
    );
    for (const [question, answer] of dialogue) {
      await terminal.says(new RegExp(question));
      terminal.write(`${answer}\r`);
    }
    equal((await terminal.outcome).code, 0, terminal.output);
    return terminal.output;
  }
}

export function quoted(text: string): string {
  return `'${text.replaceAll("'", `'\\''`)}'`;
}

function manualPage(page: string): string {
  return readFileSync(join(import.meta.dirname, '../../../docs', page), 'utf8');
}

/** Compares `printed` with the output that a page shows for its first commands that contain `text`. */
export function assertShown(page: string, text: string, printed: string): void {
  const shown = shellExamplesOf(page, manualPage(page))
    .flatMap(({ exchanges }) => exchanges)
    .find(({ commands }) => commands.some(command => command.includes(text)))?.output;
  ok(shown !== undefined, `${page} shows no output for ${text}`);
  const isRight = isShownAs(printed.replaceAll('\r\n', '\n'), shown);
  ok(isRight, `${text} printed:\n${printed}\n${page} shows:\n${shown}`);
}

/** The first code block of a page of the manual that contains `text`. */
export function manualBlock(page: string, text: string): string {
  const block = manualPage(page)
    .matchAll(/```\w+\n(.*?)```/gs)
    .find(([, code]) => code.includes(text));
  if (block === undefined) throw new Error(`${page} has no block with ${text}`);
  return block[1].trim();
}
