/** The patterns of `--protected-prefixes`. */

import t from 'tap';
import { ProtectedKeys } from '../../../../src/rpc/codecs/protected-keys.ts';

/** Returns all texts of up to `count` parts. */
function textsOf(parts: readonly string[], count: number): string[] {
  if (count === 0) return [''];
  return ['', ...textsOf(parts, count - 1).flatMap((text) => parts.map((part) => text + part))];
}

t.test('a wildcard matches one part of a key, as a regular expression does', async (t) => {
  const keys = textsOf(['a', 'b', '/'], 5);
  const wrong = textsOf(['a', '/', '*/'], 4).flatMap((pattern) => {
    const { has } = new ProtectedKeys([pattern]);
    const twin = new RegExp(`^${pattern.replaceAll('*', '[^/]*')}`);
    const differing = keys.filter((key) => has(Buffer.from(key)) !== twin.test(key));
    return differing.map((key) => `${pattern} ${key}`);
  });
  t.strictSame(wrong, []);
});
