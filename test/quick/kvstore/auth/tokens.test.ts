/** The token set, and which token is evicted at a limit. */

import t from 'tap';
import { createTokens } from '../../../../src/kvstore/state/tokens.ts';

t.test('the oldest token is evicted, per user first and then overall', async (t) => {
  const tokens = createTokens();
  for (const digest of ['a1', 'b1', 'a2', 'b2']) tokens.add(digest, digest.slice(0, 1));
  t.equal(tokens.oldestBeyond('b', 2, 4), undefined);
  t.equal(tokens.oldestBeyond('b', 1, 4), 'b1');
  t.equal(tokens.oldestBeyond('b', 2, 3), 'a1');
  tokens.add('a1', 'a');
  t.equal(tokens.oldestBeyond('a', 1, 4), 'a2', 'one granted again is the newest');
});

t.test('a token belongs to one user', async (t) => {
  const tokens = createTokens();
  tokens.add('x', 'a');
  tokens.add('x', 'b');
  t.strictSame([tokens.of('a'), tokens.of('b'), tokens.users()], [[], ['x'], ['b']]);
  t.strictSame([tokens.delete('x'), tokens.delete('x')], [true, false]);
  t.strictSame([...tokens.entries()], []);
});
