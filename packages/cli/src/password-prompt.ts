/** Reads a password from a hidden prompt, or from one line of standard input. */
import { createInterface } from 'node:readline';
import { utf16Of } from '@godwit/runtime/text-file';
import { linesOf } from './lines.ts';
import { UsageError } from './usage-error.ts';

const lengthMax = 4096;
let pipedLines: ReturnType<typeof linesOf> | undefined;

/**
 * @param isNew whether to prompt twice on a terminal
 * @throws UsageError if no password is given or the two entries differ
 */
export async function promptedPassword(isNew = true): Promise<string> {
  if (!process.stdin.isTTY) return checked(await nextLine());
  const password = checked(await typed('Password: '));
  if (!isNew || (await typed('Again: ')) === password) return password;
  throw new UsageError('the passwords do not match');
}

/** Standard input may be a file of `age-keygen`, which begins with comments. */
export async function promptedRecoveryKey(): Promise<string> {
  let key = process.stdin.isTTY ? await typed('Recovery key: ') : await nextLine();
  while (!process.stdin.isTTY && key.startsWith('#')) key = await nextLine();
  if (key.trim() === '') throw new UsageError('no recovery key was given');
  return key.replace('Recovery key:', '');
}

/** A command may need two passwords: that of its login, then a new one. */
async function nextLine(): Promise<string> {
  pipedLines ??= linesOf(asUtf8(process.stdin));
  process.stdin.ref?.();
  const { value } = await pipedLines.next();
  // A pipe that stays open must not keep the command from ending. A file has no `unref`.
  process.stdin.unref?.();
  return new TextDecoder().decode(value ?? undefined).replace(/\r$/, '');
}

/** Converts UTF-16, in which Windows PowerShell saves files. Other bytes pass unchanged. */
async function* asUtf8(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let decoder: InstanceType<typeof TextDecoder> | false | undefined;
  for await (const chunk of chunks) {
    decoder ??= utf16Of(chunk) !== undefined && new TextDecoder(utf16Of(chunk));
    yield decoder ? Buffer.from(decoder.decode(chunk, { stream: true })) : chunk;
  }
}

/** Reads a line from the terminal without echo. */
async function typed(prompt: string): Promise<string> {
  const reader = createInterface({ input: process.stdin, terminal: true });
  process.stderr.write(prompt);
  const answer = Promise.withResolvers<string>();
  reader.once('line', answer.resolve);
  reader.once('SIGINT', () => reader.close());
  reader.once('close', () => answer.reject(new UsageError('no password was given')));
  try {
    return await answer.promise;
  } finally {
    process.stderr.write('\n');
    reader.close();
  }
}

function checked(password: string): string {
  const source = process.stdin.isTTY ? '' : ' on standard input';
  if (password === '') throw new UsageError(`no password was given${source}`);
  if (password.length > lengthMax) {
    throw new UsageError(`the password has more than ${lengthMax} characters`);
  }
  if (source !== '' && /\s$/.test(password))
    process.stderr.write(
      `warning: the password${source} ends with a blank, which counts as part of it\n`,
    );
  return password;
}
