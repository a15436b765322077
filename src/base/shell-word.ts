/**
 * Writes the command lines and variables that kvorum prints for a user to paste. Pure, so that the
 * web UI can use it too.
 *
 * Invariant: the result is one line that `printable` leaves unchanged, so the user pastes exactly
 * the given words. It suits any POSIX shell; only a final line feed needs `$'...'`.
 */

/** An argument, or a variable that the user must set. */
export type ShellWord = string | { readonly variable: string };

/** Control and bidirectional characters, Unicode's line separators, and invalid UTF-8. */
export const UNPRINTABLE = /[\p{Cc}\p{Bidi_Control}\u2028\u2029\p{Cs}]/gu;

/** Joins the words of a command, and quotes those that need it. */
export function shellLine(words: readonly ShellWord[]): string {
  return words.map(quote).join(' ');
}

/** Assigns a variable, for a shell or a systemd environment file. Like etcdctl, it prefers `"`. */
export function variableLine(name: string, value: string): string {
  const isPlain = !/["$`\\!]/.test(value) && value.search(UNPRINTABLE) < 0;
  return `${name}=${isPlain ? `"${value}"` : quote(value)}`;
}

function quote(word: ShellWord): string {
  if (typeof word !== 'string') return `"\${${word.variable}:?}"`;
  if (/^[\w%+,./:@-][\w%+,./:=@-]*$/.test(word)) return word;
  if (word.search(UNPRINTABLE) < 0) return `'${word.replaceAll("'", "'\\''")}'`;
  const escaped = word.replaceAll(/^-|['\\%!]/g, octal).replaceAll(UNPRINTABLE, octal);
  // A command substitution would drop a final line feed.
  return word.endsWith('\n') ? `$'${escaped}'` : `"$(printf '${escaped}')"`;
}

/** A lone surrogate stands for its low byte (byte-text.ts). */
function octal(character: string): string {
  const isByte = /\p{Cs}/u.test(character);
  const bytes = isByte ? [character.charCodeAt(0) & 0xff] : new TextEncoder().encode(character);
  return [...bytes].map((byte) => `\\${byte.toString(8).padStart(3, '0')}`).join('');
}
