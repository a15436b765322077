/** Splits a line into words as a Unix shell does, with quotes and backslash escapes. */

import { SCRIPT_WORDS_MAX } from '../../../include/input.ts';
import { UsageError } from './errors.ts';

/** The words of a line, and whether whitespace follows the last one. */
export type ShellTokens = { readonly words: readonly string[]; readonly endsWithBlank: boolean };

const ESCAPES: ReadonlyMap<string, string> = new Map([
  ['n', '\n'],
  ['t', '\t'],
  ['r', '\r'],
  ['"', '"'],
  ['\\', '\\'],
]);

/**
 * Splits a line into words. `'...'` is verbatim, and `"..."` supports `\n`, `\t`, `\r`, `\"` and
 * `\\`. Outside quotes, a backslash escapes the next character, and `#` at the start of a word
 * begins a comment.
 *
 * @throws UsageError for an unclosed quote
 */
export function tokenizeShellLine(line: string): ShellTokens {
  const words: string[] = [];
  let word: string[] | undefined;
  let at = 0;
  while (at < line.length) {
    const character = line[at]!;
    at += 1;
    if (/\s/.test(character)) {
      if (word !== undefined) words.push(word.join(''));
      word = undefined;
    } else if (character === '#' && word === undefined) {
      break;
    } else if (words.length === SCRIPT_WORDS_MAX) {
      throw new UsageError(`the line has more than ${SCRIPT_WORDS_MAX} words: quote the value`);
    } else if (character === "'" || character === '"') {
      const end = closingQuote(line, at, character);
      const quoted = line.slice(at, end);
      word ??= [];
      word.push(character === '"' ? resolveEscapes(quoted) : quoted);
      at = end + 1;
    } else if (character === '\\') {
      word ??= [];
      word.push(line[at] ?? '\\');
      at += 1;
    } else {
      const plain = /^[^\s'"\\]*/.exec(line.slice(at))![0];
      word ??= [];
      word.push(character + plain);
      at += plain.length;
    }
  }
  if (word !== undefined) words.push(word.join(''));
  return { words, endsWithBlank: word === undefined };
}

function closingQuote(line: string, from: number, quote: string): number {
  let at = from;
  while (at < line.length) {
    if (line[at] === quote) return at;
    if (line[at] === '\\' && quote === '"') at += 1;
    at += 1;
  }
  throw new UsageError(`the quote ${quote} is not closed`);
}

function resolveEscapes(text: string): string {
  // `replace` holds all its matches at once, so it gets a long text in parts.
  return text.replace(/(?:\\.|[^\\]){1,1024}/gs, (part) =>
    part.replace(/\\(.)/gs, (whole, character) => ESCAPES.get(character) ?? whole),
  );
}
