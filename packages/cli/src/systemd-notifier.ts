/**
 * Runs `systemd-notify` from a small shell that is started once. Forking the broker for each message
 * would stall it for as long as its page tables take to copy. The shell ends when the broker does.
 */
import { spawn } from 'node:child_process';
import type { Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { systemClock, timeoutAfter } from '@godwit/runtime';

/**
 * Reads tab-separated arguments, one call a line, and answers with the exit status. It ignores the
 * signals that systemd sends to all processes of a service, so that it can still report the stop.
 */
const script = `trap '' TERM INT HUP USR1 USR2; set -f; IFS='\t'
while read -r line; do systemd-notify $line </dev/null >/dev/null; echo $?; done`;

const timeoutMs = 10_000;
const notFound = '127';

/** Sends a line and returns the answer; undefined if the shell has ended. */
type Shell = (line: string) => Promise<string | undefined>;

/** Returns a function that sends assignments such as `READY=1`. Calls must not overlap. */
export function systemdNotifier(): (assignments: readonly string[]) => Promise<void> {
  let shell: Shell | undefined;
  return async assignments => {
    shell ??= startShell();
    const status = await shell(assignments.map(one => one.replace(/[\t\n]/g, ' ')).join('\t'));
    if (status === '0') return;
    if (status === notFound) throw new Error('cannot run systemd-notify ENOENT');
    if (status !== undefined) throw new Error(`systemd-notify ended with status ${status}`);
    shell = undefined;
    throw new Error('the shell that runs systemd-notify has ended or did not answer');
  };
}

function startShell(): Shell {
  const child = spawn('/bin/sh', ['-c', script], { stdio: ['pipe', 'pipe', 'ignore'] });
  const reader = createInterface({ input: child.stdout });
  const answers = reader[Symbol.asyncIterator]();
  const stop = (): void => {
    child.kill('SIGKILL');
    reader.close();
  };
  child.on('error', stop).unref();
  (child.stdin.on('error', stop) as Socket).unref();
  const output = child.stdout as Socket;
  return async line => {
    const timer = timeoutAfter(systemClock, timeoutMs, stop);
    output.ref();
    child.stdin.write(`${line}\n`);
    const { value } = await answers.next();
    output.unref();
    timer.cancel();
    return value;
  };
}
