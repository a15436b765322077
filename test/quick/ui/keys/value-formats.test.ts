/** The display formats of a value, and diffs between values. */

import t from 'tap';
import { diffLines } from '../../../../src/ui/keys/diff.ts';
import { formatsOf, linesOf } from '../../../../src/ui/keys/value-formats.ts';

const text = (value: string): Uint8Array => new TextEncoder().encode(value);

/** Encodes a short length-delimited protobuf field. */
function field(number: number, ...parts: readonly (string | Uint8Array)[]): Uint8Array {
  const value = parts.flatMap((part) => [...(typeof part === 'string' ? text(part) : part)]);
  return Uint8Array.of((number << 3) | 2, value.length, ...value);
}

/** A pod as kube-apiserver stores it. */
const metadata = [
  ...[field(1, 'web'), field(3, 'default'), field(8, Uint8Array.of(8, 0xa0, 0x8d, 6))],
  ...[field(11, field(1, 'app'), field(2, 'shop')), field(11, field(1, 'tier'), field(2, '1'))],
  field(13, field(1, 'ReplicaSet'), field(3, 'web-1')),
];
const spec = field(2, field(2, field(1, 'main'), field(2, 'nginx:1')), Uint8Array.of(0x20, 30));
const pod = Uint8Array.of(
  ...text('k8s\0'),
  ...field(1, field(1, 'v1'), field(2, 'Pod')),
  ...field(2, field(1, ...metadata), spec),
  ...field(3, ''),
);

const POD = `apiVersion: v1
kind: Pod
metadata:
  name: web
  namespace: default
  creationTimestamp: "1970-01-02T03:46:40Z"
  labels:
    app: shop
    tier: "1"
  ownerReferences:
  - kind: ReplicaSet
    name: web-1
fields by number:
  "2":
    "2":
      "1": main
      "2": nginx:1
    "4": 30`;

t.test('a Kubernetes object shows its metadata by name and other fields by number', async (t) => {
  const [first] = formatsOf(pod);
  t.equal(first?.name, 'Kubernetes');
  t.equal(first?.read(), POD);
});

/** What a real kube-apiserver 1.34 stored as `/registry/namespaces/default`. */
const NAMESPACE =
  'azhzAAoPCgJ2MRIJTmFtZXNwYWNlEoYCCusBCgdkZWZhdWx0EgAaACIAKiQxMmExYmU4NS1hNWU2LTQ5NzktOW' +
  'E5Yi1jMThkYWQ4MjhhNjMyADgAQggI2ees2QYQAFomChtrdWJlcm5ldGVzLmlvL21ldGFkYXRhLm5hbWUSB2Rl' +
  'ZmF1bHSKAX0KDmt1YmUtYXBpc2VydmVyEgZVcGRhdGUaAnYxIggI2ees2QYQADIIRmllbGRzVjE6SQpHeyJmOm' +
  '1ldGFkYXRhIjp7ImY6bGFiZWxzIjp7Ii4iOnt9LCJmOmt1YmVybmV0ZXMuaW8vbWV0YWRhdGEubmFtZSI6e319' +
  'fX1CABIMCgprdWJlcm5ldGVzGggKBkFjdGl2ZRoAIgA=';

t.test('an object stored by a real kube-apiserver is decoded', async (t) => {
  const yaml = formatsOf(Buffer.from(NAMESPACE, 'base64'))[0]?.read() ?? '';
  const expected = [
    ...['apiVersion: v1', 'kind: Namespace', 'metadata:', '  name: default'],
    '    kubernetes.io/metadata.name: default',
  ];
  const lines = yaml.split('\n');
  t.strictSame(
    lines.filter((line) => expected.includes(line)),
    expected,
  );
});

const cases: readonly (readonly [string, Uint8Array, string])[] = [
  ['a text', text('blue'), 'Text Hex'],
  ['an empty value', text(''), 'Text Hex'],
  ['a JSON object', text('{"a":[1]}'), 'Text JSON YAML Hex'],
  ['incomplete JSON', text('{a'), 'Text Hex'],
  ['an image', Uint8Array.of(0x89, ...text('PNG\r\n'), 0x1a, 0x0a, 0), 'Image Hex'],
  ['a truncated Kubernetes object', pod.subarray(0, 20), 'Hex'],
  ['binary data', Uint8Array.of(0xff, 0), 'Hex'],
];
for (const [name, bytes, forms] of cases) {
  t.test(`${name} is offered in the formats ${forms}`, async (t) => {
    t.equal(
      formatsOf(bytes)
        .map((form) => form.name)
        .join(' '),
      forms,
    );
  });
}

t.test('the hex dump of a large value is truncated', async (t) => {
  const lines = linesOf(new Uint8Array(70_000)).split('\n');
  t.equal(lines.length, 4_097);
  t.equal(lines.at(-1), '… and 4,464 more bytes');
});

const show = (before: string, after: string): string =>
  diffLines(before, after)
    .map(({ sign, text }) => sign + text)
    .join('|');

t.test('two values are diffed line by line', async (t) => {
  t.equal(show('a', 'a'), '');
  t.equal(show('', 'a\nb'), '+a|+b');
  t.equal(show('a\nb\nc', 'a\nx\nc\nd'), ' a|-b|+x| c|+d');
  t.equal(show('1\n2\n3\n4\n5\n6\n7', '1\n2\n3\n4\n5\n6\n8'), '…4 lines| 5| 6|-7|+8');
  const json = (port: number): string => linesOf(text(`{"port":${port}}`));
  t.equal(show(json(80), json(81)), ' {|-  "port": 80|+  "port": 81| }');
});

t.test('JSON after a byte order mark is still formatted as JSON', async (t) => {
  t.equal(linesOf(text('\ufeff[1]')), '[\n  1\n]');
});

t.test('a few changes far apart in a long value are found', async (t) => {
  const middle = Array.from({ length: 5_000 }, (_, line) => line).join('\n');
  t.equal(show(`a\n${middle}\na`, `b\n${middle}\nb`), '-a|+b| 0| 1|…4996 lines| 4998| 4999|-a|+b');
});

t.test('a diff that is too expensive treats all lines as changed', async (t) => {
  const lines = (name: string): string => `${`${name}\nsame\n`.repeat(1_000)}${name}`;
  const shown = diffLines(lines('a'), lines('b'));
  t.equal(shown.length, 201);
  t.strictSame(shown.at(-1), { sign: '…', text: '3802 lines' });
});
