/** Viewing and editing a value never changes a part that the user did not edit. */

import t from 'tap';
import { parse } from 'yaml';
import { formatJson, parseJson } from '../../../../src/ui/json.ts';
import { Draft } from '../../../../src/ui/keys/draft.ts';
import { keyLink, readKeysRoute } from '../../../../src/ui/keys/links.ts';
import { previewOf } from '../../../../src/ui/keys/preview.ts';
import { byNumber } from '../../../../src/ui/keys/protobuf.ts';
import { checkSyntax, detectSyntax } from '../../../../src/ui/keys/syntax.ts';
import { diffTexts, formatsOf } from '../../../../src/ui/keys/value-formats.ts';
import { toYaml } from '../../../../src/ui/keys/yaml.ts';
import { parseRoute } from '../../../../src/ui/route.ts';

const view = (text: string, format: string): string | undefined =>
  formatsOf(Buffer.from(text))
    .find(({ name }) => name === format)
    ?.read();

t.test('an edit keeps the line endings of the stored value', async (t) => {
  const cases = [
    ['a\r\nb\r\n', 'a\nb\nc', 'a\r\nb\r\nc'],
    ['a\rb', 'a\nx\nb', 'a\rx\rb'],
    ['a', 'a\nb', 'a\nb'],
    ['a\r\nb\nc\rd', 'a\nb\nc\nd', 'a\r\nb\nc\rd'],
    ['a\r\nb\nc\r\nd', 'a\nB\nC\nd', 'a\r\nB\nC\r\nd'],
    ['a\nb\r\nc\n', 'b\nnew\nc\n', 'b\r\nnew\r\nc\n'],
    ['\ufeffa\r\nb\n', '\ufeffa\nb\nc', '\ufeffa\r\nb\nc'],
  ] as const;
  for (const [stored, edited, saved] of cases) {
    const draft = new Draft('key', stored);
    t.equal(Buffer.from(draft.bytes()).toString(), stored);
    draft.text.value = edited;
    t.equal(Buffer.from(draft.bytes()).toString(), saved, JSON.stringify(stored));
  }
});

t.test('JSON and YAML views keep numbers, key order and duplicate keys', async (t) => {
  const text = '{"id":12345678901234567890,"2":1.10,"1":[1e400,-0],"id":"no"}';
  t.equal(view(text, 'JSON')?.replace(/\s/g, ''), text);
  t.equal(view(text, 'YAML'), 'id: 12345678901234567890\n"2": 1.10\n"1":\n- 1e400\n- -0\nid: "no"');
  t.equal(toYaml(byNumber([{ number: 1, value: 2n ** 63n + 1n }])), '"1": 9223372036854775809');
});

t.test('ordinary JSON is formatted as JSON.stringify does', async (t) => {
  const value = { a: [], b: {}, 'c"]': [true, null, { d: '\\", :[' }, '12'], '': -1.5 };
  const text = JSON.stringify(value, null, '\t');
  t.equal(formatJson(parseJson(text)!), JSON.stringify(value, null, 2));
  t.strictSame(parse(view(text, 'YAML')!), value);
  t.equal(view(`${'['.repeat(2_000)}${']'.repeat(2_000)}`, 'JSON'), undefined, 'too deep');
});

t.test('a diff shows changes in large numbers, whitespace and long lines', async (t) => {
  const added = (before: string, after: string) =>
    diffTexts(before, after).find(({ sign }) => sign === '+')?.text;
  t.equal(added('[12345678901234567890]', '[12345678901234567891]'), '  12345678901234567891');
  t.equal(added('[1,2]', '[1, 2]'), '[1, 2]');
  t.equal(added('a'.repeat(5_000), `${'a'.repeat(5_000)}b`), `…${'a'.repeat(40)}b`);
});

t.test('the syntax is detected from the key or the value, and checked', async (t) => {
  t.equal(detectSyntax('a.yml', ''), 'YAML');
  t.equal(detectSyntax('a', '{"broken": '), 'JSON');
  t.equal(detectSyntax('a', 'host: a\nport: 1'), 'YAML');
  for (const text of ['error: timeout', '[section]\na=1', 'http://a\nhttp://b']) {
    t.equal(detectSyntax('a', text), 'Plain text', text);
  }
  t.equal(checkSyntax('JSON', '\ufeff{}'), undefined);
  t.equal(checkSyntax('JSON', '{"a":1,}')?.offset, 7);
  t.equal(checkSyntax('YAML', 'a: 1\n---\nb: 2'), undefined);
  t.match(checkSyntax('YAML', 'a: 1\na: 2'), { offset: 5, message: /unique at line 2/ });
});

t.test('any key round-trips through its link', async (t) => {
  const texts = ['a/b c+d&key=#?%20', 'é\u202e\\x41\n'].map((text) => Buffer.from(text));
  for (const key of [...texts, Array.from({ length: 256 }, (_, byte) => byte)]) {
    const { hash } = new URL(keyLink(Uint8Array.from(key)), 'http://127.0.0.1/ui/');
    t.strictSame(readKeysRoute(parseRoute(hash).query).path, Uint8Array.from(key));
  }
  t.equal(readKeysRoute(parseRoute('#keys?v2=/../../cluster').query).kind, 'folder');
});

t.test('a preview is one line of whole characters', async (t) => {
  const pair = { key: '', create_revision: '1', mod_revision: '1', version: '1' };
  const preview = (value: string) =>
    previewOf({ ...pair, value: Buffer.from(value).toString('base64') });
  t.equal(preview('a\r\n\u202e'), 'a\\r\\n\\u202e');
  t.equal(preview(`a${'я'.repeat(100)}`), `a${'я'.repeat(44)}…`);
  t.equal(preview('\0'), '(binary, 1 B)');
});
