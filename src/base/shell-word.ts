/** Writes command lines that a user can paste into a shell. */

/** Quotes a word for any POSIX shell, if it needs that. */
export function quoteShellWord(word: string): string {
  return /^[\w%+,./:@-][\w%+,./:=@-]*$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}
