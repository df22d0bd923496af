/** Converts an error to a one-line message with the user's next step, and an exit code. */
import { MqttError } from '@godwit/client';
import { ReasonCode } from '@godwit/protocol';
import { processUser } from '@godwit/runtime/text-file';
import type { Command } from 'commander';
import { adviceFor, explainCause, type Invocation } from './advice.ts';
import { ExitCode } from './exit-code.ts';
import { mountAdvice } from './service-user/access-advice.ts';

export interface Failure {
  readonly message: string;
  readonly exitCode: number;
}

export function invocationOf(parser: Command): Invocation {
  return { flags: parser.options.flatMap(({ long }) => long ?? []), values: parser.opts() };
}

/** A reason code of the server is the exit code; nearly every other failure is 1. */
export function failureOf(error: unknown, invocation?: Invocation): Failure {
  if (!(error instanceof MqttError))
    return { message: ownText(error), exitCode: ownExitCode(error) };
  const { reasonCode, cause } = error;
  const explained = explainCause(cause);
  const advice = explained === undefined && invocation && adviceFor(error, invocation);
  return {
    message: `${mqttText(error, explained)}${advice ? `; ${advice}` : ''}`,
    exitCode: reasonCode !== undefined && reasonCode >= 0x80 ? reasonCode : ExitCode.failure,
  };
}

/** The message of {@link failureOf}, for a command that has no connection options to advise. */
export function failureText(error: unknown): string {
  return error instanceof MqttError ? mqttText(error) : ownText(error);
}

/** @param explained replaces the message of the error's cause */
function mqttText(error: MqttError, explained?: string): string {
  const { code, reasonCode, reasonString, cause } = error;
  // The only detail of these errors is advice about the library's `protocolVersion`.
  const hasLibraryAdvice =
    code === 'connection-lost' || reasonCode === ReasonCode.unsupportedProtocolVersion;
  const { message } = hasLibraryAdvice ? new MqttError(code, undefined, { reasonCode }) : error;
  // The message of a refused subscription has the server's reason already.
  const isSaid = reasonString === undefined || code === 'subscribe-refused';
  const said = isSaid ? '' : `; it says ${JSON.stringify(reasonString)}`;
  const why = cause ? `: ${explained ?? text(cause)}` : '';
  return `${message}${message.endsWith(why) ? '' : why}${said}`;
}

/** A service that kept trying would take the port as soon as its owner restarts. */
function ownExitCode(error: unknown): number {
  const isTaken = Object(error).cause?.code === 'EADDRINUSE';
  return isTaken && process.env.GODWIT_RELOAD_FILE ? ExitCode.portTaken : ExitCode.failure;
}

function ownText(error: unknown): string {
  const { code, path, syscall, cause, issues = [] } = Object(error);
  const codes = [path && code, ...issues.map((issue: { systemCode?: string }) => issue.systemCode)];
  const advice = codes.map(mountAdvice).find(Boolean);
  // Files are replaced through a temporary file, whose name would only confuse.
  const file = syscall && path && String(path).replace(/\.[\da-f-]{36}$/, '');
  if (file && code === 'ENOENT') return `${file} does not exist`;
  if (file && code === 'EISDIR') return `${file} is a folder; expected a file`;
  if (file && code === 'ENOTDIR') return `a part of ${file} is a file; expected a folder`;
  if (file && code === 'EROFS')
    return `${file} is on a read-only file system${advice ? `; ${advice}` : ''}`;
  if (file && (code === 'EACCES' || code === 'EPERM'))
    return `${processUser()} has no permission for ${file}; ${advice ?? 'use sudo'}`;
  if (Object(cause).code === 'EADDRINUSE')
    return `${text(error)}; stop it (often mosquitto or the godwit service), or choose another port`;
  return advice ? `${text(error)}; ${advice}` : text(error);
}

function text(error: unknown): string {
  // a name with several addresses fails once for each
  if (error instanceof AggregateError) return [...new Set(error.errors.map(text))].join(', ');
  return error instanceof Error ? error.message : String(error);
}
