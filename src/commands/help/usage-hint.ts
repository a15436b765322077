/** Explains an invalid command line with a "did you mean" suggestion and a pointer to the help. */

import { messageLine } from '../../base/printable.ts';
import { closestMatch } from '../../base/suggestions.ts';
import { type UsageError, unknownCommand } from '../line/errors.ts';
import { commandsAfter, flagsAfter, positionalWords } from '../line/tab-completion.ts';
import { loadTable } from '../table/commands.ts';

/** Returns the text for stderr, including the final line feed. */
export async function explainUsage(failure: UsageError, line: readonly string[]): Promise<string> {
  const commands = await loadTable();
  const plain = positionalWords(line, commands);
  const start = plain.findIndex((word) => commands.has(word));
  const [first] = plain;
  // If the command is unknown, report that instead of its unknown flags.
  const isCause = failure.unknown?.kind === 'flag' && start < 0 && first !== undefined;
  const { message, unknown } = isCause ? unknownCommand(first) : failure;

  const [word = '', next = ''] = start < 0 ? [] : plain.slice(start);
  let command = commands.has(`${word} ${next}`) ? `${word} ${next}` : word;
  let near: string | undefined;
  if (unknown?.kind === 'command') {
    command = unknown.parent;
    const parents = command === '' ? [] : [command];
    near = closestMatch(unknown.word, commandsAfter(parents, commands));
  } else if (unknown?.kind === 'flag') {
    near = closestMatch(`--${unknown.word}`, flagsAfter(command.split(' '), commands));
  }
  const suggestion = near === undefined ? '' : `Did you mean ${near}? `;
  const help = command === '' ? 'kvorum --help' : `kvorum ${command} --help`;
  return `${messageLine(`Error: ${message}`)}${suggestion}Run '${help}' for usage.\n`;
}
