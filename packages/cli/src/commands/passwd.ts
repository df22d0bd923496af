/** `godwit passwd`: adds, changes and removes the users of a password file. */

import { readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { argon2Hash } from '@godwit/auth';
import {
  mosquittoHash,
  scramHash,
  userNameFault,
  withoutUser,
  withUser,
} from '@godwit/auth/internal';
import { decodeText } from '@godwit/runtime/text-file';
import { Command } from 'commander';
import type { CliCommand } from '../cli-command.ts';
import { ExitCode } from '../exit-code.ts';
import { promptedPassword } from '../password-prompt.ts';
import { writeForBroker } from '../service-user/ownership.ts';
import { UsageError } from '../usage-error.ts';

interface Values {
  readonly create?: boolean;
  readonly delete?: boolean;
  readonly batch?: boolean;
  readonly scram?: boolean;
  readonly mosquitto?: boolean;
}

export function passwdCommand(): CliCommand {
  const parser = new Command('godwit passwd')
    .usage(
      '[-c] [--scram | --mosquitto] <file> <user> | -b <file> <user> <password> | -D <file> <user>',
    )
    .description(
      'Sets the password of a user: adds the user, or changes it. The password is asked for; ' +
        'where there is no terminal, it is the first line of standard input. A broker that uses ' +
        'the file notices. With `-` for the file, the line that would stand there is printed.',
    )
    .helpOption('--help', 'show this')
    .argument('<file>', 'the password file, or -')
    .argument('<user>', 'name of the user')
    .argument('[password]', 'with -b: the password; other users of the machine may see it')
    .option('-c, --create', 'create the file, or overwrite it')
    .option('-D, --delete', 'remove the user')
    .option('-b, --batch', 'take the password from the command line')
    .option('--scram', 'store a SCRAM credential instead of an argon2id hash')
    .option('--mosquitto', 'store a weaker hash that Mosquitto 2 can read too');
  return { parser, run: () => passwd(parser.processedArgs, parser.opts<Values>()) };
}

async function passwd(args: readonly string[], values: Values): Promise<number> {
  const [file, user, given] = args;
  const fault = userNameFault(user);
  if (fault !== null) throw new UsageError(`user ${JSON.stringify(user)} ${fault}`);
  if ((values.batch ?? false) !== (given !== undefined)) {
    throw new UsageError('give both -b and a password argument, or neither');
  }
  if (values.delete && (values.create || values.batch || values.scram || values.mosquitto)) {
    throw new UsageError('-D cannot be combined with other options');
  }
  if (values.scram && values.mosquitto)
    throw new UsageError('--scram and --mosquitto exclude each other');
  if (file === '-') {
    if (values.delete) throw new UsageError('-D needs a file');
    const password = given ?? (await promptedPassword());
    process.stdout.write(withUser('', user, await hashOf(password, values)));
    return ExitCode.success;
  }
  const text = values.create ? '' : await textOf(file);
  if (values.delete) {
    const rest = withoutUser(text, user);
    if (rest === null) throw new UsageError(`${file} has no user ${JSON.stringify(user)}`);
    writeForBroker(file, rest);
  } else {
    const password = given ?? (await promptedPassword());
    writeForBroker(file, withUser(text, user, await hashOf(password, values)));
    if (!values.mosquitto && (/:\$[67]\$/.test(text) || /mosquitto/i.test(resolve(file)))) {
      process.stderr.write(
        `warning: Mosquitto may refuse to start with this hash; if it has to read ${file}, set the password again with --mosquitto\n`,
      );
    }
  }
  return ExitCode.success;
}

function hashOf(password: string, { scram, mosquitto }: Values): Promise<string> {
  if (mosquitto) return mosquittoHash(password);
  return scram ? scramHash(password, { hash: 'SHA-256' }) : argon2Hash(password);
}

async function textOf(file: string): Promise<string> {
  try {
    return decodeText(await readFile(file));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    throw new UsageError(`there is no ${file}; -c makes it`);
  }
}
