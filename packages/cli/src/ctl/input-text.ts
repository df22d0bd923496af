/** Reads the text file that a command is given. */
import { buffer } from 'node:stream/consumers';
import { decodeText, readTextFile, whyUnreadable } from '@godwit/runtime/text-file';
import { UsageError } from '../usage-error.ts';

/** @param file `-` for standard input @throws UsageError */
export async function inputText(file: string): Promise<string> {
  try {
    return file === '-' ? decodeText(await buffer(process.stdin)) : readTextFile(file);
  } catch (error) {
    throw new UsageError(`${file} ${whyUnreadable(error)}`);
  }
}
