/** An update edits the right stored item, even if the schema reorders or filters the list. */

import { randomUUID } from 'node:crypto';
import t from 'tap';
import { z } from 'zod';
import { updated } from '../../../support/client/values/updated.ts';

const MS = z.number().transform((seconds) => seconds * 1_000);
const sorted = (item, compare) => z.array(item).transform((list) => list.toSorted(compare));
const TAGS = sorted(z.string().toLowerCase(), undefined);
const dropFirst = (old) => old.slice(1);

// No field of a job passes through unchanged, apart from one that all jobs share.
const JOB = z.object({ timeout: MS, runs: z.number() });
const LISTS = {
  'keeps the order': (list) => list,
  sorts: (list) => list.toSorted((a, b) => b.timeout - a.timeout),
  reverses: (list) => list.toReversed(),
  filters: (list) => list.filter(({ timeout }) => timeout !== 2_000),
  'keeps the last two': (list) => list.slice(-2),
  'sorts and numbers': (list) => LISTS.sorts(list).map((job, rank) => ({ ...job, rank })),
};
// Each edit applies to decoded jobs and, as the reference, to stored ones.
const EDITS = {
  remove: dropFirst,
  'edit in place': (list) => Object.assign(list[0], { runs: 1 }) && list,
  'edit a copy': (list) => list.with(0, { ...list[0], runs: 1 }),
  'edit all': (list) => list.map((job, at) => ({ ...job, runs: at + 1 })),
  add: (list) => [...list, { timeout: 9, runs: 0 }],
};

for (const [name, transform] of Object.entries(LISTS)) {
  t.test(`a schema that ${name}`, async (t) => {
    const schema = z.array(JOB).transform(transform);
    for (const order of ['13', '31', '123', '132', '213', '231', '312', '321']) {
      const jobs = [...order].map((n) => ({ timeout: Number(n), runs: 0, owner: n }));
      const storedOf = ({ timeout }) => ({
        ...jobs.find((job) => job.timeout * 1_000 === timeout),
      });
      for (const [edit, change] of Object.entries(EDITS)) {
        const text = await updated(JSON.stringify(jobs), change, schema);
        const withoutRank = JSON.parse(text).map(({ rank, ...job }) => job);
        t.strictSame(withoutRank, change(schema.parse(jobs).map(storedOf)), `${edit}: ${order}`);
      }
    }
  });
}

t.test('hidden fields stay with their item if the schema sorts or filters the list', async (t) => {
  const list = z.array(z.object({ n: z.number(), ms: MS }));
  const sorting = list.transform((all) => all.sort((a, b) => a.n - b.n));
  const [one, two] = ['{"n":1,"ms":5,"x":1}', '{"n":2,"ms":6,"x":2}'];
  const text = `[${two},${one}]`;
  t.equal(await updated(text, (old) => old.slice(1), sorting), `[${two}]`);
  t.equal(
    await updated(text, (old) => old.map((item) => ({ ...item, n: -item.n })), sorting),
    `[${one},${two}]`.replaceAll('"n":', '"n":-'),
  );
  const filtering = list.transform((all) => all.filter(({ n }) => n === 1));
  t.equal(await updated(text, (old) => old, filtering), text);
  t.equal(await updated(text, (old) => [...old, ...old], filtering), `[${one},${one}]`);
});

t.test('a sorted list is paired at any depth, and what is around it is kept', async (t) => {
  const schema = z.object({ tags: TAGS, max: z.number().transform((max) => Math.min(max, 100)) });
  t.equal(
    await updated(
      '{"tags":["Web","Db"],"max":500,"x":1}',
      (old) => old.tags.shift() && old,
      schema,
    ),
    '{"tags":["Web"],"max":500,"x":1}',
  );
  // The first list of delays looks as if the schema kept its order.
  const nested = z.array(z.object({ delays: sorted(MS, (a, b) => a - b) })).min(2);
  const shift = (old) => old[1].delays.shift() && old;
  t.equal(
    await updated('[{"delays":[1,1]},{"delays":[3,1,2]}]', shift, nested),
    '[{"delays":[1,1]},{"delays":[2,3]}]',
  );
});

t.test('an item that is added to a sorted list displaces no other', async (t) => {
  const add = (old) => [...old, 'cache'];
  t.equal(await updated('["api","web","DB"]', add, TAGS), '["api","DB","web","cache"]');
});

t.test('a copy that moves in a sorted list is not transformed twice', async (t) => {
  const jobs = sorted(z.object({ rank: z.number(), timeout: MS }), (a, b) => a.rank - b.rank);
  const demote = (old) => old.map((job) => (job.rank === 1 ? { ...job, rank: 3 } : job));
  t.equal(
    await updated('[{"rank":1,"timeout":30},{"rank":2,"timeout":30}]', demote, jobs),
    '[{"rank":3,"timeout":30},{"rank":2,"timeout":30}]',
  );
});

t.test('a transform that exchanges two values does not exchange their items', async (t) => {
  const flags = z.array(z.object({ on: z.boolean().transform((on) => !on) }));
  const text = '[{"on":true,"x":1},{"on":false,"x":2}]';
  t.equal(await updated(text, dropFirst, flags), '[{"on":false,"x":2}]');
});

t.test('a generated field does not prevent the pairing', async (t) => {
  const jobs = z.array(JOB.extend({ id: z.string().default(randomUUID) })).transform(LISTS.sorts);
  const text = '[{"timeout":1,"runs":0,"x":1},{"timeout":2,"runs":0,"x":2}]';
  t.match(JSON.parse(await updated(text, dropFirst, jobs)), { length: 1, 0: { timeout: 1, x: 1 } });
});

t.test('items are paired although the schema rejects them alone', async (t) => {
  const byValue = (list) => list.toSorted((a, b) => a - b);
  t.equal(await updated('[3,1,2]', dropFirst, z.array(MS).min(2).transform(byValue)), '[2,3]');
  const users = z
    .array(z.object({ name: z.string(), role: z.string().default('member') }))
    .refine((list) => list.some(({ role }) => role === 'owner'))
    .transform((list) => list.toSorted((a, b) => a.name.localeCompare(b.name)));
  const [b, c] = ['{"name":"b","role":"owner","x":2}', '{"name":"c","role":"member","x":3}'];
  t.equal(await updated(`[${c},{"name":"a","x":1},${b}]`, dropFirst, users), `[${b},${c}]`);
});

t.test('equal items keep their places if the schema numbers them', async (t) => {
  const numbered = z.array(JOB).transform((list) => list.map((job, rank) => ({ ...job, rank })));
  const jobs = [1, 2, 1].map((timeout, x) => ({ timeout, runs: 0, x }));
  const text = await updated(JSON.stringify(jobs), dropFirst, numbered);
  t.equal(text, JSON.stringify(jobs.slice(1)));
});

t.test('items that cannot be paired are written only if nothing is lost', async (t) => {
  // Only a list of several different items is valid.
  const setOf = (item, compare) =>
    z
      .array(item)
      .refine((list) => new Set(list.map((each) => JSON.stringify(each))).size > 1)
      .transform((list) => list.toSorted(compare));
  const names = setOf(z.string().toLowerCase(), undefined);
  t.equal(await updated('["C","A","B"]', dropFirst, names), '["b","c"]');
  const delays = setOf(MS, (a, b) => a - b);
  await t.rejects(updated('[3,1,2]', dropFirst, delays), /which stored item/);
  const checks = setOf(z.object({ at: z.coerce.date(), n: z.number() }), (a, b) => a.at - b.at);
  for (const rest of ['"n":0,"x":1', '"n":0.12345678901234567890123']) {
    const text = `[${[3, 1, 2].map((at) => `{"at":${at},${rest}}`)}]`;
    await t.rejects(updated(text, dropFirst, checks), /which stored item/);
  }
  const count = (old) => ({ ...old, n: 1 });
  t.equal(
    await updated('{"delays":[3,1,2],"n":0}', count, z.object({ delays, n: z.number() })),
    '{"delays":[3,1,2],"n":1}',
  );
});

t.test('an item that expires at any read costs the others nothing', async (t) => {
  const [a, b, c] = ['a', 'b', 'c'].map((id) => ({ id, runs: 0, x: id }));
  const count = (old) => Object.assign(old.at(-2), { runs: 1 }) && old;
  for (let readsLeft = 1; readsLeft <= 10; readsLeft += 1) {
    let readCount = 0;
    const schema = z
      .array(z.object({ id: z.string(), runs: z.number() }))
      .transform((list) => (++readCount > readsLeft ? list.filter(({ id }) => id !== 'a') : list));
    const text = await updated(JSON.stringify([a, b, c]), count, schema);
    t.strictSame(JSON.parse(text).slice(-2), [{ ...b, runs: 1 }, c], `after ${readsLeft} reads`);
  }
});

t.test('an unpaired list can be replaced or emptied', async (t) => {
  t.equal(await updated('["a","b"]', () => [1, 2], z.array(MS).catch([1_000])), '[1,2]');
  const withDefault = z.array(JOB).transform((list) => [{ timeout: 0, runs: 0 }, ...list]);
  t.equal(await updated('[{"timeout":1,"runs":0,"x":1}]', () => [], withDefault), '[]');
});

t.test('the schema sees no shortened list in a small value', async (t) => {
  const lengths = new Set();
  const seen = (list) => list.refine(({ length }) => lengths.add(length));
  const schema = seen(z.array(z.object({ delays: seen(sorted(MS, (a, b) => a - b)) })));
  await updated('[{"delays":[2,1]},{"delays":[4,3]}]', (old) => old.toReversed(), schema);
  t.strictSame([...lengths], [2]);
});

t.test('a schema that keeps the order is not run once per list', async (t) => {
  let runCount = 0;
  const schema = z.array(z.object({ delays: z.array(MS) })).refine(() => ++runCount);
  const text = JSON.stringify(Array.from({ length: 200 }, (_, n) => ({ delays: [n, n + 1] })));
  await updated(text, dropFirst, schema);
  t.ok(runCount < 50, `${runCount} runs`);
});

t.test('the work of pairing grows in proportion to the value', async (t) => {
  let decoded = 0;
  const counted = MS.refine(() => ++decoded);
  const list = sorted(counted, (a, b) => b - a);
  const pairs = z.array(z.tuple([counted, z.string()]));
  const schema = z.object({ list, pairs, map: z.record(z.string(), list), n: z.number() });
  const decodedFor = async (size) => {
    const all = Array.from({ length: size }, (_, n) => n + 1);
    const map = Object.fromEntries(all.map((n) => [`k${n}`, [n, n + 1]]));
    const text = JSON.stringify({ list: all, pairs: all.map((n) => [n, '']), map, n: 0 });
    decoded = 0;
    await updated(text, (old) => ({ ...old, n: 1 }), schema);
    return decoded;
  };
  const [small, large] = [await decodedFor(400), await decodedFor(800)];
  t.ok(large < 2.5 * small, `${small} and ${large} values were decoded`);
});

t.test('an instance that is modified in place is stored, although the reads differ', async (t) => {
  // The list is reversed in the reads whose bit is set.
  for (let pattern = 0; pattern < 64; pattern += 1) {
    let reads = 0;
    const schema = z.object({
      hosts: z
        .array(z.string())
        .transform((all) => ((pattern >> reads++) & 1 ? all.toReversed() : all)),
      url: z.string().transform((url) => new URL(url)),
      routes: z.array(z.object({ n: z.number() })),
    });
    const change = (old) => {
      old.url.pathname = '/x';
      return { ...old, routes: [{ ...old.routes[0] }] }; // The copy causes a second call.
    };
    const text = '{"hosts":["a","b"],"url":"http://a/","routes":[{"n":1,"x":1}]}';
    t.equal(JSON.parse(await updated(text, change, schema)).url, 'http://a/x', `reads ${pattern}`);
  }
});
