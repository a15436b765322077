/** Finds the flags and the command in an etcdctl command line. Words after `--` are data. */

import { flagTakesValue } from '../line/flag-words.ts';
import { type Flags, GLOBAL_FLAGS } from '../line/settings.ts';
import { loadTable } from '../table/commands.ts';

/** etcdctl's commands that have subcommands. */
const PARENT_COMMANDS = /^(alarm|auth|check|downgrade|endpoint|lease|member|role|snapshot|user)$/;

/** The flags that were extracted from a line, and what is left of it. */
export type TakenFlags = {
  /** The values of each flag, in the order given. */
  readonly values: ReadonlyMap<string, readonly string[]>;
  readonly rest: readonly string[];
};

/** Extracts the given flags. One that lacks its value stays, so that the parser reports it. */
export function takeFlags(words: readonly string[], flags: Flags): TakenFlags {
  const values = new Map<string, string[]>();
  const rest: string[] = [];
  const end = flagsEnd(words);
  for (let at = 0; at < end; at += 1) {
    const word = words[at]!;
    const name = flagName(word, flags);
    const hasValue = at + 1 < end && flagTakesValue(word, { ...GLOBAL_FLAGS, ...flags });
    if (name === undefined || (!hasValue && flagTakesValue(word, flags))) {
      rest.push(...words.slice(at, at + (hasValue ? 2 : 1)));
    } else {
      const value = hasValue ? words[at + 1]! : word.split('=').slice(1).join('=');
      values.getOrInsert(name, []).push(value);
    }
    if (hasValue) at += 1;
  }
  return { values, rest: [...rest, ...words.slice(end)] };
}

/** Returns the positions of the words that are neither flags nor values of `flags`. */
export function positionalPlaces(words: readonly string[], flags: Flags = GLOBAL_FLAGS): number[] {
  return words.slice(0, flagsEnd(words)).flatMap((word, at) => {
    return word.startsWith('-') || flagTakesValue(words[at - 1] ?? '', flags) ? [] : [at];
  });
}

/** Applies `rewrite` to each word before `--` that is not the value of a global flag. */
export function rewriteFlags(
  words: readonly string[],
  rewrite: (word: string) => string,
): string[] {
  const end = flagsEnd(words);
  return words.map((word, at) =>
    at >= end || flagTakesValue(words[at - 1] ?? '', GLOBAL_FLAGS) ? word : rewrite(word),
  );
}

/**
 * Moves the command in front of its own flags, because etcdctl accepts them anywhere:
 * `endpoint --cluster status` becomes `endpoint status --cluster`.
 */
export async function commandFirst(words: readonly string[]): Promise<readonly string[]> {
  const [first = 0, second = 0] = positionalPlaces(words);
  const before = words.slice(0, PARENT_COMMANDS.test(words[first] ?? '') ? second : first);
  const isOwnFlag = (word: string, at: number): boolean =>
    word.startsWith('-') &&
    flagName(word, GLOBAL_FLAGS) === undefined &&
    !flagTakesValue(words[at - 1] ?? '', GLOBAL_FLAGS);
  if (!before.some(isOwnFlag)) return words;
  const commands = await loadTable();
  for (const [name, { flags }] of [...commands].sort(([a], [b]) => b.length - a.length)) {
    const parts = name.split(' ');
    const places = positionalPlaces(words, { ...GLOBAL_FLAGS, ...flags }).slice(0, parts.length);
    if (places.map((at) => words[at]).join(' ') !== name) continue;
    return [...parts, ...words.filter((_, at) => !places.includes(at))];
  }
  return words;
}

/** Returns the name of the flag that a word sets, if it is one of `flags`. */
function flagName(word: string, flags: Flags): string | undefined {
  const [given] = word.split('=');
  return Object.entries(flags).find(
    ([name, { alias }]) => given === `--${name}` || (alias !== undefined && given === `-${alias}`),
  )?.[0];
}

function flagsEnd(words: readonly string[]): number {
  return words.includes('--') ? words.indexOf('--') : words.length;
}
