/** How yargs reads every command line, and commands within a command (inner-command.ts). */

import type { Flags } from './settings.ts';

/** Nothing is guessed: numbers stay text, `--no-x` is a flag of its own, `--` is remembered. */
export const PARSER_CONFIGURATION = {
  'parse-numbers': false,
  'parse-positional-numbers': false,
  'boolean-negation': false,
  'dot-notation': false,
  'duplicate-arguments-array': false,
  'populate--': true,
} as const;

/** Whether a word is a switch, and the next one looks like its value to yargs. */
export function isSwitchGuess(words: readonly string[], place: number): boolean {
  const word = words[place] ?? '';
  const isBare = /^-.*[^-]/.test(word) && !word.includes('=');
  return isBare && /^(true|false)$/.test(words[place + 1] ?? '');
}

/**
 * Rewrites a line so that yargs reads its boolean flags as etcdctl does: a value must follow `=`,
 * so the key in `put --prev-kv true x` is `true`. kvorum's own commands do not use this. There,
 * `true` or `false` directly after a boolean flag is the flag's value.
 *
 * @param takesValue whether a word is a flag whose value is the next word
 */
export function bindSwitches(
  words: readonly string[],
  takesValue: (word: string) => boolean,
): string[] {
  const end = words.includes('--') ? words.indexOf('--') : words.length;
  return words.map((word, place) => {
    const isValue = place > 0 && takesValue(words[place - 1] ?? '');
    const isGuess = place < end && !isValue && isSwitchGuess(words, place);
    return isGuess && !takesValue(word) ? `${word}=true` : word;
  });
}

/** Whether a word is a flag, by its name or its letter, whose value is the next word. */
export function isValued(word: string, flags: Flags): boolean {
  return Object.entries(flags).some(
    ([name, { type, alias }]) =>
      type !== 'boolean' && (word === `--${name}` || word === `-${alias}`),
  );
}
