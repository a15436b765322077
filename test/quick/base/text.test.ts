import t from 'tap';
import { readText, utf8Length, writeText } from '../../../src/base/text.ts';

t.test('text is encoded and decoded as UTF-8 exactly as Node does it', async (t) => {
  const long = ['a'.repeat(64), 'a'.repeat(65)];
  for (const text of ['', '/a/b', '\0\x7f', 'a\x80', '/ä/€/😀', '\ufffd', '\ufeffa', ...long]) {
    const expected = Buffer.from(`--${text}-`);
    const bytes = Buffer.alloc(utf8Length(text) + 3, '-');
    t.equal(writeText(bytes, 2, text), expected.length - 3);
    t.strictSame(bytes, expected);
    t.equal(readText(bytes, 2, bytes.length - 1), text);
  }
});

t.test('invalid UTF-8 decodes to undefined', async (t) => {
  for (const hex of ['ff', '61c3', 'c080', 'eda080', 'efbfbdff']) {
    t.equal(readText(Buffer.from(hex, 'hex'), 0, hex.length / 2), undefined, hex);
  }
});
