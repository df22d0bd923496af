/** Finds the options and arguments that name a file or a folder, by the name of their value. */
import { expandHome } from '@godwit/runtime/home-path';
import type { Argument, Command, Option } from 'commander';

const pathName = /^(file|folder|path|backup|repaired|other)$/;

export function isPathOption({ flags }: Option): boolean {
  return pathName.test(/[<[](\w+)[>\]]$/.exec(flags)?.[1] ?? '');
}

export function isPathArgument(argument: Argument): boolean {
  return pathName.test(argument.name());
}

/** Expands `~` where the shell does not: in `--data-dir=~/data`, in quotes, and in a unit file. */
export function expandHomeIn({ options, registeredArguments }: Command): void {
  const paths = [...options.filter(isPathOption), ...registeredArguments.filter(isPathArgument)];
  for (const one of paths) if (!one.parseArg && !one.variadic) one.argParser(expandHome);
}
