/** `update` guesses nothing with `raw`, or if the stored value is read unchanged. */

import { randomUUID } from 'node:crypto';
import t from 'tap';
import { z } from 'zod';
import { updated } from '../../../support/client/values/updated.ts';
import { clusterFor } from '../../../support/test-cluster.ts';

const RAW = { raw: true };
const MS = z.number().transform((seconds) => seconds * 1_000);

t.test('raw passes the stored JSON once, and stores the result', async (t) => {
  const schema = z
    .array(
      z.object({
        ms: MS,
        role: z.literal('user').catch('user'),
        id: z.string().default(randomUUID),
      }),
    )
    .transform((all) => all.filter(({ ms }) => ms > 0).reverse());
  const stored = [{ ms: 0 }, { x: 1, role: 'owner', ms: 2 }];
  const edits = [
    (old) => old,
    (old) => old.map(({ ms }) => ({ ms })),
    (old) => [{ ...old[1], ms: 3 }, ...old],
    (old) => delete old[1].x && old.reverse(),
  ];
  for (const edit of edits) {
    const received: unknown[] = [];
    const change = (old) => received.push(structuredClone(old)) && edit(old);
    const text = await updated(JSON.stringify(stored), change, schema, RAW);
    t.strictSame([received, text], [[stored], JSON.stringify(edit(structuredClone(stored)))]);
  }
  const invalid = { name: 'InvalidValueError', message: /0.ms: / };
  await t.rejects(
    updated('[]', () => [{ ms: 'x' }], schema, RAW),
    invalid,
  );
  await t.rejects(
    updated('[{}]', () => [], schema, RAW),
    invalid,
  );
  t.equal(
    await updated('[{"x":1}]', ([old]) => [{ ...old, ms: 1 }], schema, { ...RAW, repair: true }),
    '[{"x":1,"ms":1}]',
    'a repair',
  );
  await t.rejects(
    updated('[{}]', () => [], schema, { repair: true }),
    /needs raw/,
  );
  await t.rejects(
    updated('[{}]', (old) => old, schema, { ...RAW, repair: true }),
    invalid,
  );
});

t.test('raw sees a rounded number through every wrapper', async (t) => {
  const n = '9007199254740993';
  const run = (text, change) => updated(text, change, undefined, RAW);
  const wrappers = [
    (old) => ({ toJSON: () => old }),
    (old) => ({ toJSON: () => ({ ...old }) }),
    (old) => Object.assign([], { toJSON: () => old }),
    (old) => Object.assign(new Error(), old),
    (old) => ({ ...old, [Symbol.toStringTag]: 'Account' }),
    (old) => ({ n: Object(old.n) }),
    (old) => ({ n: { toJSON: (name) => old[name] } }),
  ];
  for (const wrap of wrappers) {
    t.equal(await run(`{"n":${n}}`, wrap), `{"n":${n}}`);
    t.equal(await run(`[{"n":${n}}]`, ([old]) => [wrap(old), 1]), `[{"n":${n}},1]`);
    await t.rejects(
      run(`{"m":${n}}`, ({ m }) => wrap({ n: m })),
      /has moved/,
    );
  }
  t.equal(await run(`[1,${n}]`, (old) => [Object(old[1])]), `[${n}]`);
  await t.rejects(
    run(`[${n}]`, (old) => Float64Array.from(old)),
    /has moved/,
  );
  const others = [new Date(0), Buffer.from('a'), Object('s'), /x/, null, JSON.rawJSON(n), () => {}];
  t.equal(await run('[]', () => others), JSON.stringify(others));
  await t.rejects(
    run('[]', () => [{ toJSON: () => new Map() }]),
    /cannot represent a Map/,
  );
});

t.test('raw keeps the digits of a rounded number, or refuses', async (t) => {
  const run = (text, change) => updated(text, change, undefined, RAW);
  for (const n of ['9007199254740993', '0.1000000000000000000001', '1e400', '1e-400']) {
    t.equal(await run(`[{"n":${n}}]`, ([a]) => [{ ...a, m: 1 }]), `[{"n":${n},"m":1}]`);
    t.equal(await run(`[{"n":${n}},{}]`, (old) => old.reverse()), `[{},{"n":${n}}]`);
    t.equal(await run(`[1,${n}]`, (old) => old.slice(1)), `[${n}]`);
    t.equal(await run(`{"n":${n}}`, () => ({ n: 1 })), '{"n":1}');
    await t.rejects(
      run(`{"n":${n}}`, (old) => ({ m: old.n })),
      /has moved: leave it/,
    );
    await t.rejects(
      run(`[${n}]`, (old) => [...old, Number(n)]),
      /has moved/,
    );
  }
  await t.rejects(
    run('[9007199254740992,9007199254740993]', (old) => old.slice(1)),
    /several stored numbers.*client.text/,
  );
});

t.test('a value that is read unchanged is validated once, and so is the result', async (t) => {
  const calls: string[] = [];
  const schema = z
    .array(z.object({ a: z.number(), b: z.number() }))
    .refine(() => calls.push('schema'));
  const change = ([item]) => calls.push('change') && [{ ...item }, Object.assign(item, { a: 3 })];
  t.equal(await updated('[{"b":1.0,"a":2}]', change, schema), '[{"a":2,"b":1},{"b":1.0,"a":3}]');
  t.strictSame(calls, ['schema', 'change', 'schema']);
});

t.test('a function that uses up a pending amount does not lose it in a later call', async (t) => {
  const schema = z.object({
    l: z.array(z.object({ id: z.number(), n: z.number() })),
    t: z.number(),
  });
  const pending = [10];
  const change = ({ l, t }) => ({
    l: l.map((each) => ({ ...each, n: 0 })),
    t: t + (pending.pop() ?? 0),
  });
  const stored = '{"l":[{"id":1,"n":1,"h":1},{"id":2,"n":2,"h":2}],"t":100}';
  t.equal(JSON.parse(await updated(stored, change, schema)).t, 110);
});

t.test('only a guess causes a warning, once per collection', async (t) => {
  const { client } = await clusterFor(t, 1);
  const warnings = t.capture(process, 'emitWarning');
  const count = (prefix, schema, options?) =>
    client.json(prefix, { schema }).update('k', (old = 0) => old + 1, options);
  await Promise.all([1, 2, 3].map(() => count('a/', MS, { raw: true, ttlSeconds: 600 })));
  t.equal((await count('a/', z.number())).value, 4);
  t.not((await client.get('a/k'))!.lease, 0n);
  t.strictSame(warnings.args(), []);
  for (const prefix of ['a/', 'a/', 'b/', 'b/']) await count(prefix, MS);
  t.strictSame(
    warnings.args().map(([text, { code }]) => [/"(.*)".*raw: true/.exec(text)?.[1], code]),
    ['a/', 'b/'].map((prefix) => [prefix, 'KVORUM_UPDATE_GUESSES']),
  );
});

t.test('a round integer in a copied item gets no exponent', async (t) => {
  const item = `{"wei":${10n ** 21n}}`;
  t.equal(await updated(`[${item}]`, ([old]) => [{ ...old }, 1], undefined), `[${item},1]`);
});
