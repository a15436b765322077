/** Form parameters are parsed as in Go. */

import t from 'tap';
import { FORM_PAIRS_MAX, FormError, isForm, readForm } from '../../../../src/gateway/v2/form.ts';

const forms: readonly (readonly [query: string, body: string, form: Record<string, string>])[] = [
  ['', '', {}],
  ['a=1&b', '', { a: '1', b: '' }],
  ['a=1', 'a=2&a=3', { a: '2' }],
  ['&&=x&a==', '', { '': 'x', a: '=' }],
  ['%61=%C3%A9+%2b%00', '', { a: '\xc3\xa9 +\0' }],
  ['a=\xc3\xa9', '', { a: '\xc3\xa9' }],
];
for (const [query, body, form] of forms) {
  t.test(`query "${query}" with body "${body}" is parsed`, async (t) => {
    t.strictSame(Object.fromEntries(readForm(query, body)), form);
  });
}

t.test('a form has at most FORM_PAIRS_MAX parameters, counting empty ones', async (t) => {
  t.equal(readForm('', `${'a&'.repeat(FORM_PAIRS_MAX - 1)}b=1`).get('b'), '1');
  for (const pair of ['a&', '&']) {
    t.throws(() => readForm('', pair.repeat(FORM_PAIRS_MAX + 1)), /more than 10000 parameters/);
  }
});

const refused: readonly (readonly [query: string, body: string, why: string])[] = [
  ['a=%zz', '', 'invalid URL escape "%zz"'],
  ['a=%', '', 'invalid URL escape "%"'],
  ['a=%a', 'b=%x', 'invalid URL escape "%x"'],
  ['a=%1&b;c', '', 'invalid semicolon separator in query'],
  ['b;c&a=%1', '', 'invalid semicolon separator in query'],
];
for (const [query, body, message] of refused) {
  t.test(`query "${query}" with body "${body}" is rejected as in Go`, async (t) => {
    t.throws(() => readForm(query, body), { message });
  });
}

t.test('only the content type decides whether a body is a form', async (t) => {
  const type = 'application/x-www-form-urlencoded';
  for (const each of [type, `${type}; charset=utf-8`, ` ${type.toUpperCase()} ;`]) {
    t.ok(isForm(each), each);
  }
  for (const each of [undefined, '', 'text/plain', 'multipart/form-data; boundary=x', 'text']) {
    t.notOk(isForm(each), String(each));
  }
  const strange = {
    ';': 'mime: no media type',
    'a b/c': 'mime: expected slash after first token',
    'a/': 'mime: expected token after slash',
    'a/b/c': 'mime: unexpected content after media subtype',
  };
  for (const [each, message] of Object.entries(strange)) {
    t.throws(() => isForm(each), new FormError(message), each);
  }
});
