/** How the web UI formats keys and values, and parses them back. */

import t from 'tap';
import { hexLines, prefixEnd, readKey, showKey, textOf } from '../../../src/ui/key-text.ts';

const bytes = (...values: number[]): Uint8Array => Uint8Array.from(values);

t.test('a displayed key parses back to the same bytes', async (t) => {
  const keys: readonly (readonly [string, Uint8Array])[] = [
    ['app/été', new TextEncoder().encode('app/été')],
    ['a\\\\b', new TextEncoder().encode('a\\b')],
    ['an end\\x20', new TextEncoder().encode('an end ')],
    ['\\x20a\\x20\\x20b\\xc2\\xa0c', new TextEncoder().encode(' a  b\u00a0c')],
    ['\\xff\\x20', bytes(0xff, 0x20)],
    ['a\\x0ab', new TextEncoder().encode('a\nb')],
    ['é\\xe2\\x80\\xaeb\\xc2\\x9b', new TextEncoder().encode('é\u202eb\u009b')],
    ['\\xff\\x00k', bytes(0xff, 0, 0x6b)],
  ];
  for (const [shown, key] of keys) {
    t.equal(showKey(key), shown);
    t.strictSame(readKey(shown), key, shown);
  }
  t.strictSame(readKey('a\\b'), new TextEncoder().encode('a\\b'), 'a lone backslash is literal');
});

t.test('a byte order mark is kept in a value and is visible in a key', async (t) => {
  const marked = bytes(0xef, 0xbb, 0xbf, 0x61);
  t.equal(textOf(marked), '\ufeffa');
  t.equal(showKey(marked), '\\xef\\xbb\\xbfa');
  t.strictSame(readKey(showKey(marked)), marked);
});

t.test('binary data is not treated as text and is shown as a hex dump', async (t) => {
  t.equal(textOf(bytes(0xff)), undefined);
  t.equal(textOf(bytes(0x61, 0)), undefined);
  t.equal(textOf(bytes(0x61, 0x0a, 0x09)), 'a\n\t');
  t.equal(hexLines(bytes(0x61, 0xff)), `00000000  61 ff${' '.repeat(44)}a.`);
  t.equal(hexLines(new Uint8Array(17)).split('\n').length, 2);
});

t.test('prefixEnd returns the first key after all keys with the prefix', async (t) => {
  t.strictSame(prefixEnd(bytes(1, 2)), bytes(1, 3));
  t.strictSame(prefixEnd(bytes(1, 0xff)), bytes(2));
  t.strictSame(prefixEnd(bytes(0xff)), bytes(0), 'an open-ended range');
  t.strictSame(prefixEnd(bytes()), bytes(0));
});

t.test('a key of a million characters can be parsed', async (t) => {
  t.equal(readKey('k'.repeat(1_000_000)).length, 1_000_000);
});
