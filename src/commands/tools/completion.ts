/**
 * `kvorum completion`: prints a shell completion script. On each Tab, the script runs this program
 * with COMPLETE_COMMAND and the arguments typed so far, and offers what it prints. If there are no
 * candidates, the shell completes file names.
 */

import { commandArguments } from '../line/arguments.ts';
import { COMPLETE_COMMAND, type Command, defineCommand } from '../line/command.ts';
import { UsageError } from '../line/errors.ts';

const BASH = `# kvorum: completion for bash. source <(kvorum completion bash)
_kvorum() {
  local word
  COMPREPLY=()
  while IFS= read -r word; do
    COMPREPLY+=("$word")
  done < <("\${COMP_WORDS[0]}" ${COMPLETE_COMMAND} "\${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null)
}
complete -o default -F _kvorum kvorum
`;

const ZSH = `#compdef kvorum
# kvorum: completion for zsh. source <(kvorum completion zsh)
_kvorum() {
  local -a found
  found=(\${(f)"$("\${words[1]}" ${COMPLETE_COMMAND} "\${(@)words[2,CURRENT]}" 2>/dev/null)"})
  if (( $#found )); then compadd -a found; else _files; fi
}
if [[ $funcstack[1] == _kvorum ]]; then _kvorum "$@"; else compdef _kvorum kvorum; fi
`;

const FISH = `# kvorum: completion for fish. kvorum completion fish | source
function __kvorum_complete
    set -l words (commandline -opc)
    set -l last (commandline -ct)
    set -l program $words[1]
    set -e words[1]
    set -l found ($program ${COMPLETE_COMMAND} $words "$last" 2>/dev/null)
    if test (count $found) -gt 0
        printf '%s\\n' $found
    else
        __fish_complete_path "$last"
    end
end
complete -c kvorum -f -a '(__kvorum_complete)'
`;

const POWERSHELL = `# kvorum: completion for PowerShell.
# kvorum completion powershell | Out-String | Invoke-Expression
Register-ArgumentCompleter -Native -CommandName kvorum -ScriptBlock {
  param($word, $line, $cursor)
  $words = @($line.CommandElements | Select-Object -Skip 1 | ForEach-Object { "$_" })
  if ($word -eq '') { $words += '' }
  & "$($line.CommandElements[0])" ${COMPLETE_COMMAND} @words 2>$null | ForEach-Object {
    [System.Management.Automation.CompletionResult]::new($_, $_, 'ParameterValue', $_)
  }
}
`;

/** Completion scripts by shell name. */
export const COMPLETION_SCRIPTS: ReadonlyMap<string, string> = new Map([
  ['bash', BASH],
  ['zsh', ZSH],
  ['fish', FISH],
  ['powershell', POWERSHELL],
]);

const SHELLS = [...COMPLETION_SCRIPTS.keys()];

/**
 * Returns the completion script for a shell.
 *
 * @param args the arguments after `completion`
 * @param program the program name to complete; this binary can be invoked under other names
 * @throws UsageError
 */
export function completionScript(args: readonly string[], program = 'kvorum'): string {
  const [shell = '', ...rest] = args;
  const script = COMPLETION_SCRIPTS.get(shell);
  if (script !== undefined && rest.length === 0) return script.replaceAll('kvorum', program);
  throw new UsageError(`completion needs a shell: ${SHELLS.join('|')}`);
}

export const command: Command = defineCommand({
  summary: 'print a shell completion script',
  isOffline: true,
  usage: `${SHELLS.join('|')}`,
  examples: ['source <(kvorum completion bash)', 'kvorum completion fish | source'],
  isStandalone: true,
  argumentChoices: SHELLS,
  run: (argv, context) => context.terminal.write(completionScript(commandArguments(argv))),
});
