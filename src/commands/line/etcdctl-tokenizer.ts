/**
 * Splits a line of a txn script or of `watch -i` into words, as etcdctl does. Whitespace separates
 * words, `"..."` supports Go's escapes, and `'...'` is verbatim.
 */

import { SCRIPT_WORDS_MAX } from '../../../include/input.ts';
import { bytesToText } from '../../base/byte-text.ts';
import { goUnquote } from '../printers/go-unquote.ts';

/** The words of a line or, on a syntax error, a description of what was expected. */
export type EtcdctlTokens = { readonly words: readonly string[] } | { readonly expected: string };

/**
 * Splits a line into words.
 *
 * @returns words in which non-UTF-8 bytes are escaped (byte-text.ts)
 */
export function tokenizeEtcdctlLine(line: string): EtcdctlTokens {
  const words: string[] = [];
  let at = 0;
  for (;;) {
    at += /^\s*/.exec(line.slice(at))?.[0].length ?? 0;
    if (at >= line.length) return { words };
    if (words.length === SCRIPT_WORDS_MAX) return { expected: `at most ${SCRIPT_WORDS_MAX} words` };

    const first = line[at];
    if (first === '"') {
      const quoted = goUnquote(line, at);
      if (typeof quoted === 'string') return { expected: quoted };
      words.push(bytesToText(quoted.bytes));
      at = quoted.end;
    } else if (first === "'") {
      const end = line.indexOf("'", at + 1);
      if (end < 0) return { expected: 'a closing single quote' };
      words.push(line.slice(at + 1, end));
      at = end + 1;
    } else {
      const bare = /^\S+/.exec(line.slice(at))?.[0] ?? '';
      words.push(bare);
      at += bare.length;
      continue;
    }
    if (at < line.length && !/\s/.test(line[at] ?? '')) {
      return { expected: `a space after the closing quote, not ${line.slice(at, at + 8)}` };
    }
  }
}
