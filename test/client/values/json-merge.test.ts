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
});

t.test('a change is the input of the schema, and other fields stay as they are', async (t) => {
  const ms = z.number().transform((s) => s * 1_000);
  const schema = z.object({ name: z.string().trim(), ms, at: z.coerce.date() });
  const text = '{"name":"a","ms":5,"at":5,"x":1}';
  const run = (change: object) => updated(text, (old) => ({ ...old, ...change }), schema);
  t.equal(await run({ name: 'b ' }), text.replace('"a"', '"b "'));
  t.equal(await run({ ms: 6 }), text.replace('5', '6'));
  t.equal(await run({ at: new Date(0) }), text.replace('5,"x', '"1970-01-01T00:00:00.000Z","x'));
  await t.rejects(run({ ms: 'six' }), { name: 'InvalidValueError', message: /ms: / });

  const late = z.object({ n: z.number(), ms: ms.prefault(5) });
  t.equal(await updated('{"n":0}', (old) => ({ ...old, n: 1 }), late), '{"n":1}');
  const renaming = z.object({ a: z.number() }).transform(({ a }) => ({ b: a }));
  await t.rejects(
    updated('{"a":1}', () => ({ b: 2 }), renaming),
    { name: 'InvalidValueError', message: /a: / },
  );
});

t.test('hidden fields follow the received object, or a name outside arrays', async (t) => {
  const person = z.object({ name: z.string(), home: z.object({ n: z.number() }).optional() });
  const schema = z.object({ lead: person, team: z.array(person) });
  type Value = z.infer<typeof schema>;
  const [lead, ann, bob] = [
    '{"name":"eve","x":0}',
    '{"name":"ann","x":1,"home":{"n":1,"y":1}}',
    '{"name":"bob","x":2}',
  ];
  const text = (first: string, ...team: string[]) => `{"lead":${first},"team":[${team}]}`;
  const run = (change: (old: Value) => Partial<Value>) =>
    updated(text(lead, ann, bob), (old) => ({ ...old, ...change(old) }), schema);
  const [newAnn, newBob] = ['{"name":"ann","home":{"n":1}}', '{"name":"bob"}'];

  t.equal(await run(({ team }) => ({ team: team.toReversed() })), text(lead, bob, ann));
  t.equal(await run(({ lead, team }) => ({ lead: team[1]!, team: [lead] })), text(bob, lead));
  t.equal(await run(() => ({ lead: { name: 'joe' } })), text('{"name":"joe","x":0}', ann, bob));
  t.equal(
    await run(({ team }) => ({ team: [Object.assign(team[1]!, { name: 'rob' })] })),
    text(lead, '{"name":"rob","x":2}'),
  );
  t.equal(
    await run(({ team }) => ({ team: [{ name: 'joe' }, team[1]!] })),
    text(lead, '{"name":"joe"}', bob),
  );
  t.equal(await run((old) => structuredClone(old)), text(lead, newAnn, newBob));
  t.equal(
    await run(({ team }) => ({ team: [Object.assign(team[0]!, { home: { n: 2 } })] })),
    text(lead, '{"name":"ann","x":1,"home":{"n":2}}'),
  );
  const twins = z.array(z.object({}));
  t.equal(await updated('[{"x":1},{"x":2}]', (old) => old.reverse(), twins), '[{"x":2},{"x":1}]');
});

t.test('large integers keep their digits wherever they move', async (t) => {
  t.equal(await updated<number[]>(`[${BIG},${BIG}]`, (old) => [0, ...old]), `[0,${BIG},${BIG}]`);
  const copy = (old: object[]): object[] => old.map((item) => ({ ...item, n: 1 }));
  t.equal(await updated(`[{"id":${BIG}}]`, copy), `[{"id":${BIG},"n":1}]`);
  const alike = `[{"id":${BIG}},{"id":${Number(BIG)}}]`;
  t.equal(await updated<object[]>(alike, (old) => old.slice(0, 1)), `[{"id":${BIG}}]`);
  await t.rejects(updated(alike, copy), /to the same number.*store such integers as strings/);
});

t.test('programs that were right with 0.3 store what they return, as they did', async (t) => {
  const check = async <T>(name: string, text: string, schema: Schema<T>, next: unknown) =>
    t.equal(await updated(text, () => next as T, schema), JSON.stringify(next), name);
  const [number, object] = [z.number(), z.object];
  const ms = number.transform((s) => s * 1_000);
  await check('converts back', '{"t":5}', object({ t: ms }), { t: 6 });
  await check('converts items back', '[1,1000]', z.array(ms), [1, 1_000, 7]);
  await check('sets a default', '{}', object({ on: z.boolean().default(true) }), { on: true });
  const servers = z.array(object({ host: z.string(), port: number }));
  const stored = '[{"host":"a","port":80,"note":1},{"host":"b","port":80,"note":2}]';
  await check('replaces an array', stored, servers, [{ host: 'c', port: 80 }]);
  const renaming = object({ a: number, o: number.optional() }).transform(({ a, o }) => ({
    b: a,
    p: o,
  }));
  await check('renames back', '{"a":1,"o":2}', renaming, { a: 2 });
  const migrating = z.union([object({ a: number }).transform(({ a }) => ({ b: a })), z.any()]);
  await check('migrates', '{"a":1}', migrating, { b: 2 });
  const either = z.union([object({ a: number }), z.strictObject({ b: number })]);
  await check('changes the variant', '{"a":1,"x":1}', either, { b: 2 });

  const sorting = z.array(object({ n: number })).transform((all) => all.sort((a, b) => a.n - b.n));
  t.equal(await updated('[{"n":2,"x":2},{"n":1}]', (old) => old.slice(1), sorting), '[{"n":2}]');
});
