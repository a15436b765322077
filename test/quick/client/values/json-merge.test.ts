/** An update changes only the JSON that the application changed. update-table.ts has more cases. */

import assert from 'node:assert';
import { randomUUID } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import t from 'tap';
import { z } from 'zod';
import type { Schema } from '../../../../include/client-values.ts';
import { updated } from '../../../support/client/values/updated.ts';

const BIG = '9007199254740993';

const MS = z.number().transform((seconds) => seconds * 1_000);
const ROUTES = z.array(z.object({ id: z.string(), n: z.number() }));
const [A, B] = ['{"id":"a","n":1,"x":1}', '{"id":"b","n":1,"x":2}'];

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

t.test(
  'hidden fields follow the received object, its copy, or a name outside arrays',
  async (t) => {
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
    t.equal(await run((old) => structuredClone(old)), text(lead, ann, bob));
    t.equal(await run(({ team }) => ({ lead: { ...team[1]! } })), text(bob, ann, bob));
    t.equal(
      await run(({ team }) => ({ team: [Object.assign(team[0]!, { home: { n: 2 } })] })),
      text(lead, '{"name":"ann","x":1,"home":{"n":2}}'),
    );
    const twins = z.array(z.object({}));
    t.equal(await updated('[{"x":1},{"x":2}]', (old) => old.reverse(), twins), '[{"x":2},{"x":1}]');
  },
);

t.test('large integers keep their digits wherever they move', async (t) => {
  t.equal(await updated<number[]>(`[${BIG},${BIG}]`, (old) => [0, ...old]), `[0,${BIG},${BIG}]`);
  const copy = (old: object[]): object[] => old.map((item) => ({ ...item, n: 1 }));
  t.equal(await updated(`[{"id":${BIG}}]`, copy), `[{"id":${BIG},"n":1}]`);
  const alike = `[{"id":${BIG}},{"id":${Number(BIG)}}]`;
  t.equal(await updated<object[]>(alike, (old) => old.slice(0, 1)), `[{"id":${BIG}}]`);
  t.equal(await updated(alike, copy), alike.replaceAll('}', ',"n":1}'));
  const bare = `[${BIG},${Number(BIG)}]`;
  await t.rejects(
    updated<number[]>(bare, (old) => [0, ...old]),
    /cannot tell whether 1 is/,
  );
  await t.rejects(
    updated<number[]>(`[${Number(BIG)},${BIG}]`, (old) => old.slice(1)),
    /cannot tell/,
  );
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
});

t.test('returning the argument writes nothing, unless a default is generated', async (t) => {
  let now = 0;
  const schema = z.object({
    age: z.number().transform((born) => now++ - born),
    on: z.boolean().default(true),
  });
  t.equal(await updated('{"age":1}', (old) => old, schema), '{"age":1}');
  let id = '';
  const keep = (old: { id: string }): object => {
    id = old.id;
    return old;
  };
  t.equal(
    await updated('{}', keep, z.object({ id: z.string().default(randomUUID) })),
    `{"id":"${id}"}`,
  );
});

t.test('a change stores the defaults too, and an edit inside one', async (t) => {
  const retrying = z.object({ n: z.number(), retries: z.number().default(3) });
  const assign = (old: object): object => Object.assign(old, { n: 2, retries: 3 });
  t.equal(await updated('{"n":1}', assign, retrying), '{"n":2,"retries":3}');
  // Zod copies only the outermost object of a default.
  const prefs = z.object({ tags: z.array(z.string()) }).default({ tags: [] });
  t.equal(
    await updated('{}', (old) => old.prefs.tags.push('x') && old, z.object({ prefs })),
    '{"prefs":{"tags":["x"]}}',
  );
});

t.test('a transform that changes the type or adds a field is applied once', async (t) => {
  const split = z.string().transform((text) => text.split(','));
  const lists = z.array(z.object({ a: split, b: split }));
  const setA = (old: object[]): object[] => old.map((item) => ({ ...item, a: 'p,q' }));
  t.equal(await updated('[{"a":"x","b":"y,z"}]', setA, lists), '[{"a":"p,q","b":"y,z"}]');

  const summing = z.object({ n: z.number(), ms: MS }).transform((o) => ({ ...o, sum: o.n + o.ms }));
  const run = (change: object) =>
    updated('{"n":1,"ms":5}', (old) => ({ ...old, ...change }), summing);
  t.equal(await run({ n: 2 }), '{"n":2,"ms":5}');
  await t.rejects(run({ sum: 0 }), /computes a field.*raw: true/);

  const urls = z.array(z.object({ url: z.string().transform((host) => `https://${host}`) }));
  const spread = (old: object[]): object[] => old.map((item) => ({ ...item, n: 1 }));
  t.equal(await updated('[{"url":"a"}]', spread, urls), '[{"url":"a","n":1}]');
  const big = z.array(z.object({ id: z.string().transform(BigInt) }));
  t.equal(await updated('[{"id":"7"}]', spread, big), '[{"id":"7","n":1}]');
});

t.test('a change inside a default stores the rest of that default', async (t) => {
  const limits = z.object({ a: z.number(), b: z.number() }).default(() => ({ a: 1, b: 2 }));
  const schema = z.object({ ms: MS, limits });
  t.equal(
    await updated('{"ms":5}', (old) => Object.assign(old.limits, { a: 3 }) && old, schema),
    '{"ms":5,"limits":{"a":3,"b":2}}',
  );
});

t.test('copies keep hidden fields in frozen values, beside instances and in maps', async (t) => {
  const frozen = z.array(ROUTES.element.readonly()).readonly();
  t.equal(await updated(`[${A},${B}]`, (old) => [{ ...old[1] }], frozen), `[${B}]`);
  class Route {
    readonly #step = 1;
    n = 1;
    next(): object {
      return { ...this, n: this.n + this.#step };
    }
  }
  const routes = z.array(ROUTES.element.transform((o) => Object.assign(new Route(), o)));
  t.equal(await updated(`[${A}]`, (old) => [old[0]!.next()], routes), '[{"id":"a","n":2,"x":1}]');
  const byName = z.record(z.string(), ROUTES.element);
  t.equal(await updated(`{"a":${A}}`, ({ a }) => ({ c: { ...a } }), byName), `{"c":${A}}`);
});

t.test('the function runs again only for possible copies, and its first run counts', async (t) => {
  type Routes = z.infer<typeof ROUTES>;
  const runsOf = async (text: string, change: (old: Routes) => Routes): Promise<number> => {
    const received: Routes[] = [];
    await updated(text, (old) => received.push(structuredClone(old)) && change(old), ROUTES);
    t.strictSame(received[0], [{ id: 'a', n: 1 }]);
    return received.length;
  };
  const spread = (old: Routes): Routes => old.map((item) => ({ ...item, n: 2 }));
  t.equal(await runsOf('[{"id":"a","n":1}]', spread), 1);
  t.equal(await runsOf(`[${A}]`, (old) => [Object.assign(old[0]!, { n: 2 })]), 1);
  t.equal(await runsOf(`[${A}]`, (old) => [...old, { id: 'c', n: 2 }]), 1);
  t.equal(await runsOf(`[${A}]`, spread), 2);

  const ids: string[] = [];
  const renew = (old: Routes): Routes => {
    const id = randomUUID();
    ids.push(id);
    return [
      { ...old[0]!, id },
      { id, n: 1 },
    ];
  };
  t.equal(
    await updated(`[${A}]`, renew, ROUTES),
    `[{"id":"${ids[0]}","n":1,"x":1},{"id":"${ids[0]}","n":1}]`,
  );
});

t.test('defaults, dates and idempotent transforms cause no second call', async (t) => {
  const visit = z.object({
    by: z.string().toLowerCase(),
    at: z.coerce.date(),
    n: z.number().default(0),
  });
  type Visits = z.infer<typeof visit>[];
  const run = async (change: (old: Visits) => unknown, schema: Schema<Visits> = visit.array()) => {
    let calls = 0;
    const text = await updated(
      '[{"by":"Al","at":1},{"by":"Bo","at":2}]',
      (old) => ++calls && change(old),
      schema,
    );
    t.equal(calls, 1);
    return text;
  };
  const spread = (old: Visits): Visits => old.map((item, at) => ({ ...item, n: 1 - at }));
  const both = '[{"by":"Al","at":1,"n":1},{"by":"Bo","at":2,"n":0}]';
  t.equal(await run(spread), both);
  t.equal(await run((old) => spread(structuredClone(old))), both);
  t.equal(
    await run(
      spread,
      visit.array().transform((all) => all.sort((a, b) => a.n - b.n)),
    ),
    both,
  );
  t.equal(
    await run((old) => [old[1], { by: 'bo', at: new Date(3), n: 0 }]),
    '[{"by":"Bo","at":2,"n":0},{"by":"bo","at":"1970-01-01T00:00:00.003Z","n":0}]',
  );
});

t.test('a window that slides between the two calls stores the first result', async (t) => {
  const text = '[{"id":"a","n":1,"x":1},{"id":"b","n":2,"x":2},{"id":"c","n":3,"x":3}]';
  let now = 4;
  const slide = (old) => [...old.filter(({ n }) => now - n < 3), { id: 'a', n: now++ }];
  t.equal(
    await updated(text, slide, ROUTES),
    '[{"id":"b","n":2,"x":2},{"id":"c","n":3,"x":3},{"id":"a","n":4}]',
  );
});

t.test('deep comparisons in the function work, or the update is refused', async (t) => {
  const isA = (item: unknown): boolean => isDeepStrictEqual(item, { id: 'a', n: 1 });
  const run = (change: (old: object[]) => object[]) => updated(`[${A},${B}]`, change, ROUTES);
  t.equal(await run((old) => old.filter((item) => !isA(item))), `[${B}]`);
  t.equal(
    await run((old) => [...old.filter((item) => !isA(item)), { id: 'c', n: 1 }]),
    `[${B},{"id":"c","n":1}]`,
  );
  const given = { id: 'c', n: 1 };
  t.equal(await run((old) => old.map((i) => (isA(i) ? given : i))), `[{"id":"c","n":1},${B}]`);
  const refusal = { name: 'InvalidValueError', message: /cannot tell whether 0 is new.*in place/ };
  await t.rejects(
    run((old) => old.map((item) => (isA(item) ? { ...item, n: 2 } : item))),
    refusal,
  );
  const asserting = (old: object[]): object[] => {
    assert(isA(old[0]));
    return [{ ...old[0] }];
  };
  await t.rejects(run(asserting), refusal);
});

t.test('a copy that a probe cannot trace is refused', async (t) => {
  let runs = 0;
  const unstable = (old: object[]): object[] => [{ ...old[runs++ % 2] }];
  await t.rejects(updated(`[${A},${B}]`, unstable, ROUTES), /cannot tell/);
  const joined = (old: object[]): object[] => [{ ...old[0], ...old[1] }];
  await t.rejects(updated(`[${A},${B}]`, joined, ROUTES), /cannot tell/);
  const negated = z.array(z.object({ on: z.boolean().transform((on) => !on) }));
  const rebuild = (old: { on: boolean }[]): object[] => old.map(({ on }) => ({ on }));
  await t.rejects(updated('[{"on":true}]', rebuild, negated), /cannot tell whether 0.on is/);
});

t.test('a function with side effects loses no write, and stores no mark', async (t) => {
  const pending = [{ id: 'c', n: 1 }];
  const drain = (old) => [...old, ...pending.splice(0)];
  t.equal(await updated(`[${A}]`, drain, ROUTES), `[${A},{"id":"c","n":1}]`);
  pending.push({ id: 'c', n: 1 });
  t.equal(
    await updated(`[${A},${B}]`, (old) => drain(old).slice(1), ROUTES),
    `[${B},{"id":"c","n":1}]`,
  );

  let calls = 0;
  const [patch, received] = [{}, [] as object[]];
  const assign = (old) =>
    received.push(...old) && [Object.assign(patch, old[0], { n: 2 + calls++ })];
  t.equal(await updated(`[${A}]`, assign, ROUTES), '[{"id":"a","n":2,"x":1}]');
  t.notMatch(JSON.stringify([patch, received]), /kvorum/);

  const buffered = [5];
  const flush = (old) => old.map((item) => ({ ...item, n: item.n + (buffered.pop() ?? 0) }));
  await t.rejects(updated(`[${A}]`, flush, ROUTES), /cannot tell/);
});

t.test('the spelling of a number causes no further run and no refusal', async (t) => {
  let runs = 0;
  const replace = (old) => ++runs && [...old.filter(({ n }) => n > 0), { n: 0 }];
  t.equal(
    await updated('[{"n":0.0},{"n":2.50},{"n":1e2}]', replace),
    '[{"n":2.50},{"n":1e2},{"n":0}]',
  );
  const rebuild = (old) => ++runs && old.map(({ n }) => ({ n, m: 1 }));
  t.equal(await updated('[{"n":0.10000000000000001}]', rebuild), '[{"n":0.1,"m":1}]');
  t.equal(runs, 2);
});

t.test('a literal never receives the digits of another item', async (t) => {
  const text = '[{"id":"x","n":1234567890123456789},{"id":"y","n":1234567890123456790}]';
  const rebuild = (old) => old.toSorted((a, b) => a.n - b.n).map(({ id, n }) => ({ id, n }));
  await t.rejects(updated(text, rebuild), /cannot tell/);
});

t.test('the fields of a changed default do not fall back to their own defaults', async (t) => {
  const db = z.object({ host: z.string(), port: z.number().default(80) });
  const schema = z.object({ db: db.default({ host: 'a', port: 81 }), ttl: MS });
  t.equal(
    await updated('{"ttl":5}', (old) => Object.assign(old.db, { host: 'b' }) && old, schema),
    '{"ttl":5,"db":{"host":"b","port":81}}',
  );
});

t.test('a new item that gets a generated ID costs no hidden field', async (t) => {
  const schema = z.array(z.object({ id: z.string().default(randomUUID), n: z.number() }));
  t.equal(await updated(`[${A}]`, (old) => [...old, { n: 2 }], schema), `[${A},{"n":2}]`);
  const byCount = schema.transform((list) => list.toSorted((a, b) => b.n - a.n));
  t.equal(await updated(`[${A}]`, (old) => [...old, { n: 2 }], byCount), `[${A},{"n":2}]`);
  // Every other read sorts the new item first.
  let count = 0;
  const byId = z
    .array(
      z.object({ id: z.string().default(() => `${'0z'[++count % 2]}${count}`), n: z.number() }),
    )
    .transform((list) => list.toSorted((a, b) => a.id.localeCompare(b.id)));
  t.equal(await updated(`[${A}]`, (old) => [...old, { n: 2 }], byId), `[${A},{"n":2}]`);
});

t.test('a value that is generated for a stored null is stored as it was read', async (t) => {
  const schema = z.object({ id: z.string().catch(() => randomUUID()), n: z.number() });
  let id = '';
  const count = (old) => {
    id = old.id;
    return { ...old, n: 1 };
  };
  t.equal(await updated('{"id":null,"n":0,"x":1}', count, schema), `{"id":"${id}","n":1,"x":1}`);
});

t.test('a removed field does not come back from a hidden one', async (t) => {
  const schema = z
    .object({ name: z.string().optional(), title: z.string().optional(), n: z.number() })
    .transform(({ name, title, n }) => ({ n, title: title ?? name ?? 'untitled' }));
  t.equal(await updated('{"name":"a","n":1}', () => ({ n: 2 }), schema), '{"n":2}');
});

t.test('a default that changes while the function runs is stored as it was read', async (t) => {
  let now = 1;
  const schema = z.object({ at: z.number().default(() => now), ttl: MS, n: z.number() });
  const slowly = (old) => ++now && Object.assign(old, { n: 1 });
  t.equal(await updated('{"ttl":5,"n":0,"x":1}', slowly, schema), '{"ttl":5,"n":1,"x":1,"at":1}');
});

t.test('a copy of an item with a generated field keeps what is stored', async (t) => {
  for (const at of ['', ',"at":null']) {
    // The clock ticks while the function first runs, and then at every read.
    let [now, step] = [1, 0];
    const tick = () => {
      now += step;
      return now;
    };
    const time = z.number().nullish();
    const item = z.object({
      at: time.transform((own) => own ?? tick()),
      n: z.number(),
      ttl: MS,
    });
    const duplicate = (old) => ++step && [...old, { ...old[0], n: 2 }];
    const text = await updated(`[{"n":1,"ttl":5,"x":1${at}}]`, duplicate, z.array(item));
    const withoutTime = JSON.parse(text).map(({ at, ...rest }) => rest);
    t.strictSame(
      withoutTime,
      [1, 2].map((n) => ({ n, ttl: 5, x: 1 })),
    );
  }
});

t.test('an object that occurs twice in a clone keeps its stored form', async (t) => {
  const schema = z.array(z.object({ id: z.string(), limits: z.object({ ttl: MS }) }));
  const duplicate = (old) => structuredClone(old).flatMap((item) => [{ ...item, id: 'b' }, item]);
  const item = '{"id":"a","limits":{"ttl":5,"x":1}}';
  t.equal(await updated(`[${item}]`, duplicate, schema), `[${item.replace('"a"', '"b"')},${item}]`);
});

t.test('an exchange that a hidden field would undo is stored without it', async (t) => {
  const users = z.array(z.object({ isAdmin: z.boolean() })).optional();
  const schema = z
    .object({ users, members: users })
    .transform((old) => ({ users: old.members ?? old.users }));
  const exchanged = { users: [{ isAdmin: false }, { isAdmin: true }] };
  const text = await updated(
    '{"members":[{"isAdmin":true},{"isAdmin":false}]}',
    () => exchanged,
    schema,
  );
  t.strictSame(JSON.parse(text), exchanged);
});

t.test('an error of the function reaches the caller as it is', async (t) => {
  const error = new RangeError('mine');
  t.equal(await updated('1', () => Promise.reject(error)).catch((thrown) => thrown), error);
});

t.test('a function that takes from a queue stores what it took first', async (t) => {
  const queue = [{ id: 'c', n: 1 }];
  const take = (old) => [{ ...old[0] }, queue.shift()];
  t.equal(await updated(`[${A}]`, take, ROUTES), `[${A},{"id":"c","n":1}]`);

  const tokens = ['c'];
  const redeem = (old) => [old[1], { id: tokens.pop() ?? assert.fail(), n: 1 }];
  t.equal(await updated(`[${A},${B}]`, redeem, ROUTES), `[${B},{"id":"c","n":1}]`);

  const amounts = [10];
  let serial = 0;
  const flush = ([first]) => [{ ...first }, { id: `s${serial++}`, n: amounts.pop() ?? 0 }];
  t.equal(await updated(`[${A}]`, flush, ROUTES), `[${A},{"id":"s0","n":10}]`);
});
