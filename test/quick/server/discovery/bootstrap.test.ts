/** Cluster bootstrap through discovery, against an in-memory registry. */

import t from 'tap';
import { UnavailableError } from '../../../../src/base/retry.ts';
import { registerAndWait, registrationId } from '../../../../src/server/discovery/bootstrap.ts';
import type { Registration, Registry } from '../../../../src/server/discovery/registry.ts';

/** Creates a registry, and records the messages logged while members wait. */
function createRegistry(size: string | undefined, ...values: string[]) {
  const members: Registration[] = values.map((value) => ({ id: value, value }));
  const told: string[] = [];
  const paused: number[] = [];
  let waiting: (() => void)[] = [];
  let seen = 0;
  const troubles: string[] = [];
  const registry: Registry = {
    token: 't',
    size: async () => {
      const trouble = troubles.shift();
      if (trouble !== undefined) throw new UnavailableError(trouble);
      return size;
    },
    members: async () => {
      seen = members.length;
      return [...members];
    },
    register: async (member) => {
      if (!members.some(({ id }) => id === member.id)) members.push(member);
      for (const tell of waiting) tell();
      waiting = [];
    },
    waitForChange: async () => {
      if (members.length === seen) await new Promise<void>((resolve) => void waiting.push(resolve));
    },
    close: async () => {},
  };
  const { promise: firstTold, resolve: tellFirst } = Promise.withResolvers<string>();
  const patience = {
    write: (text: string) => {
      told.push(text);
      tellFirst(text);
    },
    pause: async (ms: number) => void paused.push(ms),
  };
  const join = (name: string, ...urls: string[]) =>
    registerAndWait(registry, { name, urls }, patience);
  return { members, told, firstTold, paused, troubles, join };
}

t.test('the registration id of a member matches the one that etcd computes', async (t) => {
  const urls = ['http://127.0.0.1:21402', 'http://127.0.0.1:21401'];
  const token = 'http://127.0.0.1:21379/v2/keys/_etcd/registry/t1';
  t.equal(registrationId(urls, token), '95141f31d90d32d3');
});

t.test('all members get the same list in registration order; a late one fails', async (t) => {
  const { join, members, firstTold } = createRegistry('2');
  const first = join('b', 'http://h:2', 'http://g:1');
  t.equal(await firstTold, 'discovery: 1 of 2 members have registered\n');
  const again = join('b', 'http://g:1', 'http://h:2');
  const second = join('a', 'http://[::1]:3');
  const cluster = [
    { name: 'b', address: 'g', port: 1 },
    { name: 'a', address: '::1', port: 3 },
  ];
  t.strictSame(await Promise.all([first, again, second]), [cluster, cluster, cluster]);
  t.strictSame(
    members.map(({ value }) => value),
    ['b=http://g:1,b=http://h:2', 'a=http://[::1]:3'],
  );
  await t.rejects(join('c', 'http://h:4'), /^discovery: cluster is full: it has b=http:\/\/g:1/);
  t.strictSame(await join('a', 'http://[::1]:3'), cluster, 'a member that lost its directory');
  await t.rejects(join('z', 'http://[::1]:3'), /^discovery: found duplicate id: a=http/);
});

t.test('members that register at the same time agree without waiting', async (t) => {
  const { join, told } = createRegistry('2');
  const clusters = await Promise.all([join('a', 'http://h:1'), join('b', 'http://h:2')]);
  const cluster = [
    { name: 'a', address: 'h', port: 1 },
    { name: 'b', address: 'h', port: 2 },
  ];
  t.strictSame(clusters, [cluster, cluster]);
  t.strictSame(told, []);
});

const refused: readonly (readonly [what: string, size: string | undefined, RegExp, string[]])[] = [
  ['whose size is not set', undefined, /^discovery: size key not found: /, []],
  ['whose size is not a number', 'three', /^discovery: size key is bad: "three" is not/, []],
  ['of size 0', '0', /^discovery: size key is bad: /, []],
  ['with name taken', '3', /^discovery: found duplicate name: m=http:\/\/h:9 /, ['m=http://h:9']],
  ['with an invalid registration', '2', /^discovery: invalid URL: .*"odd"/, ['odd']],
  [
    'with two members of the same name',
    '3',
    /duplicate name: a=http:\/\/h:1, a/,
    ['a=http://h:1', 'a=http://h:2'],
  ],
];
for (const [what, size, message, values] of refused) {
  t.test(`discovery fails for a cluster ${what}`, async (t) => {
    await t.rejects(createRegistry(size, ...values).join('m', 'http://h:8'), { message });
  });
}

t.test('an unreachable registry is retried with exponential backoff', async (t) => {
  const { join, paused, told, troubles } = createRegistry('1');
  troubles.push('gone', 'gone', 'gone', 'gone', 'gone', 'gone', 'gone');
  t.equal((await join('m', 'http://h:8')).length, 1);
  t.strictSame(paused, [2_000, 4_000, 8_000, 16_000, 32_000, 64_000, 64_000]);
  t.equal(told[0], 'discovery: gone; retrying in 2 s\n');
});
