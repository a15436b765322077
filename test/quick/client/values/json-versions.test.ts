/** An update with a schema that reads the values of other versions of an application. */

import { randomUUID } from 'node:crypto';
import t from 'tap';
import { z } from 'zod';
import { updated } from '../../../support/client/values/updated.ts';

const MEMBERS = z.array(
  z.object({ name: z.string(), role: z.enum(['viewer', 'editor']).catch('viewer') }),
);
const [AL, EVE] = ['{"name":"al","role":"owner"}', '{"name":"eve","role":"viewer"}'];

t.test('a new item does not receive the value behind the fallback of another item', async (t) => {
  const eve = () => ({ name: 'eve', role: 'viewer' });
  t.equal(await updated(`[${AL}]`, () => [eve()], MEMBERS), `[${EVE}]`);
  const invite = (old) => [...structuredClone(old), eve()];
  t.equal(await updated(`[${AL}]`, invite, MEMBERS), `[${AL},${EVE}]`);
  t.equal(
    await updated(`[${AL}]`, (old) => [...old, { ...old[0], ...eve() }], MEMBERS),
    `[${AL},${EVE}]`,
  );
  const inviteAndRemove = (old) => [old[0], { ...old[0], ...eve() }];
  t.equal(await updated(`[${AL},${AL}]`, inviteAndRemove, MEMBERS), `[${AL},${EVE}]`);
  const dated = z.array(z.object({ at: z.coerce.date().catch(new Date(0)) }));
  t.equal(
    await updated('[{"at":"never"}]', (old) => [{ at: new Date(0) }, { ...old[0] }], dated),
    '[{"at":"1970-01-01T00:00:00.000Z"},{"at":"never"}]',
  );
});

t.test('a copy of a template keeps all that is stored, except behind a fallback', async (t) => {
  const role = z.enum(['viewer', 'editor']).catch('viewer');
  const member = z.object({
    name: z.string(),
    role: role.optional(),
    roles: role.array().optional(),
    team: z.object({ role }).optional(),
    price: z.number().transform((cents) => cents / 100),
    count: z.string().transform(Number),
    id: z.string().default(randomUUID),
  });
  const textOf = (name: string, rest: string): string =>
    `{"name":"${name}",${rest},"price":250,"count":"7","x":1}`;
  const copy = (old) => ({ ...structuredClone(old), name: 'eve' });
  const withoutIds = (text: string): string => text.replace(/,"id":"[\w-]+"/g, '');
  for (const rest of ['"role":"owner"', '"roles":["editor","owner"]', '"team":{"role":"owner"}']) {
    const [al, eve] = [textOf('al', rest), textOf('eve', rest.replace('owner', 'viewer'))];
    const listed = await updated(`[${al}]`, (old) => [copy(old[0]), ...old], member.array());
    t.equal(withoutIds(listed), `[${eve},${al}]`);
    const invite = (old) => ({ a: structuredClone(old.a), b: copy(old.a) });
    const named = await updated(`{"a":${al}}`, invite, z.record(z.string(), member));
    t.equal(withoutIds(named), `{"a":${al},"b":${eve}}`);
  }
});

t.test('of several copies, only an unchanged one keeps the value behind a fallback', async (t) => {
  const invite = ([al]) => [{ ...al, name: 'eve' }, { ...al }];
  t.equal(await updated(`[${AL}]`, invite, MEMBERS), `[${EVE},${AL}]`);
  const twice = ([al]) => ['eve', 'eve'].map((name) => ({ ...al, name }));
  t.equal(await updated(`[${AL}]`, twice, MEMBERS), `[${EVE},${EVE}]`);
  const lists = z.object({ guests: MEMBERS, staff: MEMBERS });
  const share = (old) => ({
    guests: structuredClone(old.staff),
    staff: structuredClone(old.staff),
  });
  t.equal(
    await updated(`{"guests":[],"staff":[${AL}]}`, share, lists),
    `{"guests":[{"name":"al","role":"viewer"}],"staff":[${AL}]}`,
  );
});

t.test('an object that is rebuilt in its field counts as the original', async (t) => {
  const invite = ({ a }) => ({ a: { name: a.name, role: a.role }, b: { ...a, name: 'eve' } });
  const schema = z.record(z.string(), MEMBERS.element);
  const [al, eve] = [AL, EVE].map((text) => text.replace('}', ',"x":1}'));
  t.equal(await updated(`{"a":${al}}`, invite, schema), `{"a":${al},"b":${eve}}`);
});

t.test('a copy that fills in a null is changed, and one that reorders fields is not', async (t) => {
  const schema = MEMBERS.element.extend({ name: z.string().nullable() }).array();
  const invite = ([seat]) => [
    { ...seat, name: 'eve' },
    { role: seat.role, ...seat },
  ];
  const vacant = '{"name":null,"role":"owner"}';
  t.equal(await updated(`[${vacant}]`, invite, schema), `[${EVE},${vacant}]`);
  const withIds = schema.element.extend({ id: z.string().default(randomUUID) }).array();
  const stored = JSON.parse(await updated(`[${vacant}]`, invite, withIds));
  t.match(stored, [{ role: 'viewer' }, { role: 'owner' }], 'a generated ID is no change');
});

t.test('a copy keeps the input of a value that JSON cannot represent', async (t) => {
  const limit = z.nullable(z.number()).transform((stored) => stored ?? Number.POSITIVE_INFINITY);
  const item = '{"limit":null,"x":1}';
  const repeat = (old) => [...old, { ...old[0] }];
  t.equal(await updated(`[${item}]`, repeat, z.object({ limit }).array()), `[${item},${item}]`);
});

t.test('a copy keeps the input of a transform that reads the clock', async (t) => {
  const text = '[{"name":"bo","due":5000,"x":1},{"name":"cy","due":7000,"x":2}]';
  const repeat = (old) => [...old, { ...old[0], name: 'al' }];
  const byName = (list) => list.toSorted((one, other) => one.name.localeCompare(other.name));
  const results = new Set<string>();
  for (let tick = 0; tick < 70; tick += 1) {
    for (const order of [(list) => list, byName]) {
      let calls = 0;
      const due = z.number().transform((at) => at - 1_000 - Number(++calls > tick));
      const schema = z.object({ name: z.string(), due }).array().transform(order);
      const stored = await updated(text, repeat, schema).catch(String);
      if (!stored.includes('cannot tell')) results.add(stored);
    }
  }
  t.strictSame([...results], [text.replace(']', ',{"name":"al","due":5000,"x":1}]')]);
});

t.test('a value that is generated for a null is not transformed twice', async (t) => {
  const id = z.nullable(z.string()).transform((stored) => `user:${stored ?? randomUUID()}`);
  const schema = z.object({ id, n: z.number() }).array();
  const edit = (old) => [{ ...old[0], n: 2 }];
  await t.rejects(updated('[{"id":null,"n":1}]', edit, schema), /cannot tell/);
});

t.test('copies keep the input of a transform that only exchanges their values', async (t) => {
  const schema = z.object({ off: z.boolean().transform((on) => !on) }).array();
  const items = '{"off":true,"x":1},{"off":false,"x":2}';
  const repeat = (old) => [...old, ...structuredClone(old)];
  t.equal(await updated(`[${items}]`, repeat, schema), `[${items},${items}]`);
});

t.test('a copy keeps the value behind a fallback that another item really has', async (t) => {
  const rename = (old) => old.map((member) => ({ ...member, name: member.name.toUpperCase() }));
  t.equal(
    await updated(`[${AL},${EVE}]`, rename, MEMBERS),
    '[{"name":"AL","role":"owner"},{"name":"EVE","role":"viewer"}]',
  );
});

t.test('a change to a migrated field stores the migrated value', async (t) => {
  const current = z.object({ v: z.literal(2), tags: z.array(z.string()), ms: z.number() });
  const schema = current.or(
    z
      .object({ v: z.literal(1), tag: z.string(), ms: z.number() })
      .transform(({ tag, ms }) => ({ v: 2, tags: [tag], ms: ms * 1_000 })),
  );
  const text = '{"v":1,"tag":"a","ms":5}';
  t.equal(
    await updated(text, (old) => ({ ...old, tags: [...old.tags, 'b'] }), schema),
    '{"v":2,"tags":["a","b"],"ms":5000}',
  );
  t.equal(
    await updated(text, (old) => Object.assign(old, { ms: 7_000 }), schema),
    '{"v":2,"tags":["a"],"ms":7000}',
  );
});

t.test(
  'a change that a hidden field would override is stored, unless digits are lost',
  async (t) => {
    const schema = z
      .object({
        since: z.coerce.date(),
        n: z.number(),
        name: z.string(),
        title: z.string().optional(),
      })
      .transform(({ title, ...rest }) => ({ ...rest, name: title ?? rest.name }));
    const rename = (n: string) =>
      updated(
        `{"since":"2020-01-01","n":${n},"name":"a","title":"old"}`,
        (old) => ({ ...old, name: 'new' }),
        schema,
      );
    t.equal(await rename('1'), '{"since":"2020-01-01T00:00:00.000Z","n":1,"name":"new"}');
    await t.rejects(rename('9007199254740993'), /no effect/);
    await t.rejects(rename('0.12345678901234567890123'), /no effect/);
  },
);

t.test('the defaults that replace a null are not transformed twice', async (t) => {
  const ms = z.number().transform((seconds) => seconds * 1_000);
  const retry = z.object({ wait: ms.prefault(5), n: z.number().default(1) });
  const schema = z.object({ retry: z.preprocess((stored) => stored ?? {}, retry) });
  for (const change of [
    (old) => Object.assign(old.retry, { n: 2 }) && old,
    (old) => ({ retry: { ...old.retry, n: 2 } }),
  ]) {
    t.equal(await updated('{"retry":null}', change, schema), '{"retry":{"n":2}}');
  }
});

t.test('a clock that fills in nulls costs no hidden field, whenever it advances', async (t) => {
  const text = '[{"n":1,"at":null,"x":1},{"n":2,"at":null,"x":2}]';
  const wrong: string[] = [];
  for (let first = 0; first < 24; first += 1) {
    for (let second = first; second < 24; second += 1) {
      let calls = -1;
      const now = () => 1_000 + Number(++calls > first) + Number(calls > second);
      const at = z.preprocess((stored) => stored ?? now(), z.number());
      const change = (old) => Object.assign(old[0], { n: 3 }) && old;
      const stored = await updated(text, change, z.object({ n: z.number(), at }).array());
      if (!/"n":3.*"x":1.*"x":2/.test(stored)) wrong.push(`${first}, ${second}: ${stored}`);
    }
  }
  t.strictSame(wrong, []);
});

t.test('a field that is set to the time of each read costs no stored data', async (t) => {
  const text = '[{"name":"al","role":"owner","x":1}]';
  const edit = (old) => [{ ...old[0], name: 'bo' }];
  const invite = (old) => [...old, { ...old[0], name: 'eve' }];
  const wrong: string[] = [];
  for (let tick = 0; tick < 24; tick += 1) {
    for (const change of [edit, invite]) {
      let calls = 0;
      const item = MEMBERS.element.transform((one) => ({ ...one, at: Number(++calls > tick) }));
      const stored = await updated(text, change, item.array()).catch(String);
      if (!stored.includes('"role":"owner","x":1')) wrong.push(`${tick}: ${stored}`);
    }
  }
  t.strictSame(wrong, []);
});

t.test('a change to one field of a default leaves its other fields as they were', async (t) => {
  const list = z.string().transform((text) => text.split(','));
  const tls = z.object({ on: z.boolean().default(true), port: z.number().default(443) });
  const off = tls.nullish().transform((stored) => stored ?? { on: false, port: 443 });
  const schema = z.object({ hosts: list, tags: list, tls: off });
  const move = (old) => ({ ...old, tls: { ...old.tls, port: 8443 } });
  const moved = '{"hosts":"a,b","tags":"c","tls":{"on":false,"port":8443}}';
  for (const rest of [',"tls":null', '']) {
    const text = (tags: string): string => `{"hosts":"a,b","tags":"${tags}"${rest}}`;
    t.equal(await updated(text('c'), move, schema), moved);
    t.equal(await updated(text('d'), (old) => ({ ...move(old), tags: 'c' }), schema), moved);
  }
});

t.test('storing one default does not store another one that is transformed', async (t) => {
  const wait = z
    .number()
    .transform((seconds) => seconds * 1_000)
    .prefault(30);
  const edit = (old) => ({ ...old, job: { ...old.job, n: 9 } });
  const job = z.object({ id: z.string().default('none'), n: z.number() }).nullish();
  for (const idOf of [() => 'constant', randomUUID]) {
    const schema = z.object({
      wait,
      job: job.transform((stored) => stored ?? { id: idOf(), n: 0 }),
    });
    for (const text of ['{"job":null}', '{}']) {
      t.match(await updated(text, edit, schema), /^\{"job":\{"id":"[\w-]{8,}","n":9\}\}$/);
    }
  }
  const inner = z.object({ id: z.string().default(randomUUID), wait, n: z.number().default(0) });
  const nested = z.object({ job: z.preprocess((stored) => stored ?? {}, inner) });
  t.match(await updated('{"job":null}', edit, nested), /^\{"job":\{"id":"[\w-]+","n":9\}\}$/);
});
