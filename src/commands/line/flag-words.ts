/** Tells flags from their values in a command line that has not been parsed. */

import type { Flags } from './settings.ts';

/** Returns true if the word at `place` is a flag without `=` followed by `true` or `false`. */
export function isFollowedByBoolean(words: readonly string[], place: number): boolean {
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
export function bindBooleanFlags(
  words: readonly string[],
  takesValue: (word: string) => boolean,
): string[] {
  const end = words.includes('--') ? words.indexOf('--') : words.length;
  return words.map((word, place) => {
    if (place >= end || !isFollowedByBoolean(words, place)) return word;
    const isValue = place > 0 && takesValue(words[place - 1] ?? '');
    return isValue || takesValue(word) ? word : `${word}=true`;
  });
}

/** Returns true if `word` is the long or short form of one of `flags` that takes a value. */
export function flagTakesValue(word: string, flags: Flags): boolean {
  if (!word.startsWith('-')) return false;
  return Object.entries(flags).some(
    ([name, { type, alias }]) =>
      type !== 'boolean' && (word === `--${name}` || word === `-${alias}`),
  );
}
