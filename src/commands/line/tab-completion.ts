/**
 * Computes Tab completions for commands and flags, for `kvorum shell` and for the scripts of
 * `kvorum completion`.
 */

import type { CommandTable } from './command.ts';
import { flagTakesValue } from './flag-words.ts';
import { GLOBAL_FLAGS } from './settings.ts';

/**
 * Completes the last word of a line to a command or, if it starts with a dash, to a flag. Flag
 * values and arguments after `--` are not completed.
 *
 * @param words the line's words; the last is empty if the line ends with a space
 * @returns all matching candidates, sorted
 */
export function completeWords(words: readonly string[], commands: CommandTable): string[] {
  const last = words.at(-1) ?? '';
  const before = words.slice(0, -1);
  if (before.includes('--') || takesValue(before.at(-1), commands)) return [];
  const plain = positionalWords(before, commands);
  const candidates = last.startsWith('-')
    ? flagsAfter(plain, commands)
    : commandsAfter(plain, commands);
  return candidates.filter((word) => word.startsWith(last)).sort();
}

/** Returns the words before `--` that are neither flags nor flag values. */
export function positionalWords(words: readonly string[], commands: CommandTable): string[] {
  const end = words.includes('--') ? words.indexOf('--') : words.length;
  return words
    .slice(0, end)
    .filter((word, place) => !word.startsWith('-') && !takesValue(words[place - 1], commands));
}

/** Returns true if `word` is a long or short flag of any command that takes a separate value. */
export function takesValue(word: string | undefined, commands: CommandTable): boolean {
  if (word === undefined || !word.startsWith('-')) return false;
  return [{ flags: GLOBAL_FLAGS }, ...commands.values()].some(({ flags = {} }) =>
    flagTakesValue(word, flags),
  );
}

/** Returns the flags of the longest command that `words` start with, plus the global flags. */
export function flagsAfter(words: readonly string[], commands: CommandTable): string[] {
  const [first = '', second = ''] = words;
  const own = (commands.get(`${first} ${second}`) ?? commands.get(first))?.flags ?? {};
  return [...Object.keys(own), ...Object.keys(GLOBAL_FLAGS)].map((flag) => `--${flag}`);
}

/** Returns the command or subcommand names that can follow `words`. */
export function commandsAfter(words: readonly string[], commands: CommandTable): string[] {
  if (words[0] === 'help') return commandsAfter(words.slice(1), commands);
  const found = new Set<string>();
  for (const command of commands.keys()) {
    const parts = command.split(' ');
    const next = parts[words.length];
    if (next !== undefined && words.every((word, place) => word === parts[place])) found.add(next);
  }
  return [...found];
}
