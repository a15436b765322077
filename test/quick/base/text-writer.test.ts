/** A TextWriter returns a short text as a string, and a long one in pieces of whole characters. */

import t from 'tap';
import { PIECE_BYTES, TextWriter } from '../../../src/base/text-writer.ts';

function written(texts: readonly string[]): string | readonly Buffer[] {
  const out = new TextWriter();
  for (const text of texts) out.text(text);
  return out.finish();
}

t.test('a short text is a string', async (t) => {
  t.equal(written([]), '');
  t.equal(written(['a', 'é', '😀']), 'aé😀');
});

t.test('each piece of a long text decodes alone, and outlives its writer', async (t) => {
  const texts = [...Array(PIECE_BYTES).fill('€😀'), '€'.repeat(PIECE_BYTES), 'end'];
  const pieces = written(texts);
  written(['x'.repeat(1_000)]);
  t.equal(typeof pieces === 'string' ? undefined : pieces.join(''), texts.join(''));
});
