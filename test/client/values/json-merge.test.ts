/** An update changes only the JSON that the application changed. */

import t from 'tap';
import { z } from 'zod';
import type { Schema } from '../../../include/client-values.ts';
import { draftOf, jsonCodec, typedKey } from '../../../src/client/values/codecs.ts';

const BIG = '9007199254740993';

async function updated<T>(
  text: string,
  change: (old: T) => T,
  schema?: Schema<T>,
): Promise<string> {
  const codec = jsonCodec(schema);
  const draft = await draftOf(typedKey(undefined as never, 'k', codec), codec, Buffer.from(text));
  return String(await draft.encode(change(draft.current!)));
}

t.test('untouched fields keep their text', async (t) => {
  const schema = z.object({
    ms: z.number().transform((s) => s * 1_000),
    n: z.number(),
    on: z.boolean().default(true),
  });
  const text = `{"ms":5,"id":${BIG},"__proto__":{ "a\\"]": [1.0] },"n":0}`;
  const expected = text.replace('"n":0', '"n":1');
  t.equal(await updated(text, (old) => ({ ...old, n: 1 }), schema), expected);
  t.equal(await updated(text, (old) => Object.assign(old, { n: 1 }), schema), expected);
  t.equal(await updated<object>(text, (old) => ({ ...old, n: 1 })), expected);
  t.equal(await updated(` ${text} `, (old) => old, schema), ` ${text} `);
  t.equal(await updated<object>(text, () => ({ n: null, gone: undefined })), '{"n":null}');
  await t.rejects(
    updated(text, (old) => ({ ...old, ms: 6_000 }), schema),
    /schema transforms/,
  );
});

t.test('a change may be normalized, but not dropped', async (t) => {
  const schema = z.object({ name: z.string().trim(), at: z.coerce.date() });
  t.equal(
    await updated('{"name":"a","at":5}', () => ({ name: 'b ', at: new Date(0) }), schema),
    '{"name":"b ","at":"1970-01-01T00:00:00.000Z"}',
  );
  const renaming = z.object({ a: z.number() }).transform(({ a }) => ({ b: a }));
  await t.rejects(
    updated('{"a":1}', () => ({ b: 2 }), renaming),
    /schema transforms/,
  );
  const sorting = z.array(z.number()).transform((items) => items.toSorted());
  t.equal(await updated('[3,1,2]', (old) => old.slice(1), sorting), '[2,3]');
});

t.test('array items keep their hidden data when they move or are copied', async (t) => {
  const schema = z.array(z.object({ id: z.string(), n: z.number() }));
  const [a, b] = ['{"id":"a","n":1,"x":1}', '{"id":"b","n":1,"x":2}'];
  type Items = z.infer<typeof schema>;
  const run = (change: (old: Items) => Items) => updated(`[${a},${b}]`, change, schema);
  const bump = (old: Items): Items => old.map((item) => ({ ...item, n: 2 }));
  t.equal(await run((old) => old.reverse()), `[${b},${a}]`);
  t.equal(await run((old) => structuredClone(old).slice(1)), `[${b}]`);
  t.equal(await run(bump), `[${a},${b}]`.replaceAll('"n":1', '"n":2'));
  t.equal(await run((old) => bump(old.slice(1))), `[${b}]`.replace('"n":1', '"n":2'));
  t.equal(await run((old) => [...old.slice(1), { id: 'c', n: 3 }]), `[${b},{"id":"c","n":3}]`);
  await t.rejects(
    run((old) => [...old.slice(1), { id: 'c', n: 1 }]),
    /cannot tell/,
  );
  t.equal(await updated<number[]>(`[${BIG},${BIG}]`, (old) => [0, ...old]), `[0,${BIG},${BIG}]`);
});
