/** Shell completion. The shell's script asks `godwit __complete`, so it never gets out of date. */
import type { Command } from 'commander';
import { isPathArgument, isPathOption } from './arguments/paths.ts';

/** Tells the shell's script to complete a file name. */
const files = [':files'];

export const completionScripts: Readonly<Record<string, string>> = {
  bash: `_godwit() {
  mapfile -t COMPREPLY < <(godwit __complete "\${COMP_WORDS[@]:1:COMP_CWORD}" 2> /dev/null)
  if [ "\${COMPREPLY[0]}" = :files ]; then
    COMPREPLY=()
    compopt -o default 2> /dev/null
  fi
}
complete -F _godwit godwit
`,
  zsh: `#compdef godwit
_godwit() {
  local -a found
  found=(\${(f)"$(godwit __complete "\${(@)words[2,CURRENT]}" 2> /dev/null)"})
  if [[ $found[1] == :files ]]; then _files; else compadd -- $found; fi
}
if [[ $funcstack[1] == _godwit ]]; then _godwit "$@"; else compdef _godwit godwit; fi
`,
  fish: `function __godwit_complete
  set -l word (commandline -ct)
  set -l found (godwit __complete (commandline -opc)[2..] "$word" 2> /dev/null)
  if test "$found[1]" = :files
    __fish_complete_path "$word"
  else
    string join \\n -- $found
  end
end
complete -c godwit -f -a '(__godwit_complete)'
`,
};

/**
 * The candidates for the last of `words`.
 * @param words the words after the name of `parser`; the last one is unfinished and may be empty
 */
export function completions(parser: Command, words: readonly string[]): readonly string[] {
  const typed = words.at(-1) ?? '';
  const matching = (all: readonly string[]): string[] => all.filter(one => one.startsWith(typed));
  let command = parser;
  let argumentCount = 0;
  for (let at = 0; at < words.length - 1; at += 1) {
    const word = words[at];
    const option = command.options.find(({ short, long }) => word === short || word === long);
    const inner = command.commands.find(one => one.name() === word);
    if (option?.required || (option?.optional && !words[at + 1].startsWith('-'))) {
      at += 1;
      if (at < words.length - 1) continue;
      return isPathOption(option) ? files : matching(option.argChoices ?? []);
    }
    if (inner !== undefined) command = inner;
    else if (!word.startsWith('-')) argumentCount += 1;
  }
  if (typed.startsWith('-'))
    return matching([...command.options.flatMap(({ long }) => long ?? []), '--help']);
  if (command.commands.length > 0) return matching(command.commands.map(one => one.name()));
  const argument = command.registeredArguments.at(argumentCount);
  return argument && isPathArgument(argument) ? files : matching(argument?.argChoices ?? []);
}
