/** Reads a password from a hidden prompt, or from one line of standard input. */
import { createInterface } from 'node:readline';
import { linesOf } from './lines.ts';
import { UsageError } from './usage-error.ts';

const lengthMax = 4096;

/**
 * @param isNew whether to prompt twice on a terminal
 * @throws UsageError if no password is given or the two entries differ
 */
export async function promptedPassword(isNew = true): Promise<string> {
  if (!process.stdin.isTTY) return checked(await firstLine());
  const password = checked(await typed('Password: '));
  if (!isNew || (await typed('Again: ')) === password) return password;
  throw new UsageError('the passwords do not match');
}

async function firstLine(): Promise<string> {
  for await (const line of linesOf(process.stdin)) {
    return new TextDecoder().decode(line).replace(/\r$/, '');
  }
  return '';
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
  if (password === '') throw new UsageError('no password was given');
  if (password.length > lengthMax) {
    throw new UsageError(`the password has more than ${lengthMax} characters`);
  }
  return password;
}
