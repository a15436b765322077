/** The live view through leader kills, partitions, compaction and revoked permissions. */

import t from 'tap';
import { z } from 'zod';
import { ErrorCode, type ViewChange } from '../../../../src/client/library.ts';
import {
  connectPartitionable,
  untyped,
  warningsOf,
} from '../../../support/client/library-cluster.ts';
import { aborted } from '../../../support/client/recipes/embedded.ts';
import { clusterFor } from '../../../support/test-cluster.ts';
import { until } from '../../../support/wait.ts';

t.setTimeout(300_000);
const cluster = await clusterFor(t, 3);
const { client } = cluster;

t.test(
  'a view shows only whole revisions while leaders die and history is compacted',
  async (t) => {
    const accounts = client.json<number>('accounts/');
    const write = (count: number) =>
      client.transaction().put(accounts.at('a'), count).put(accounts.at('b'), -count).commit();
    await write(0);
    await using view = await cluster.connect().json<number>('accounts/').view();
    const seen: { revision: number; a: number; b: number }[] = [];
    view.onChange((_, revision) => seen.push({ revision, a: view.get('a')!, b: view.get('b')! }));

    const written = new Map<number, number>();
    let isOver = false;
    const writing = (async () => {
      for (let count = 1; !isOver; count += 1) {
        const { revision } = await write(count);
        written.set(revision, count);
        if (count % 5 === 0) await client.compact(revision);
      }
    })();
    for (let round = 0; round < 3; round += 1) {
      const killed = await cluster.killLeader();
      await new Promise((resolve) => view.onChange(resolve));
      await cluster.restart(killed);
    }
    isOver = true;
    await writing;
    await view.sync();
    t.strictSame(view.toJSON(), { a: written.size, b: -written.size });
    const isWrong = ({ revision, a, b }: (typeof seen)[number], at: number): boolean =>
      a !== written.get(revision) || a + b !== 0 || revision <= (seen[at - 1]?.revision ?? 0);
    t.strictSame(seen.filter(isWrong), []);
  },
);

t.test('a view that missed a compaction reloads and reports only the differences', async (t) => {
  const values = client.text('missed/');
  for (const key of ['changed', 'deleted', 'same']) await values.put(key, 'old');
  const link = connectPartitionable(t, cluster);
  await using view = await link.client.namespace('missed/').text().view();
  await view.sync();
  const calls: (readonly ViewChange<string>[])[] = [];
  view.onChange((changes) => calls.push(changes));

  link.partition();
  await values.put('added', 'new');
  await values.put('changed', 'intermediate');
  await values.delete('deleted');
  const { revision } = await values.put('changed', 'new');
  await client.compact(revision);
  for (const endpoint of cluster.endpoints) {
    // A node that had not applied the compaction yet would replay each change.
    const statusOf = () => client.status({ endpoint }).catch(() => undefined);
    await until(async () => (await statusOf())?.compactRevision === revision);
  }
  t.equal(view.get('deleted'), 'old', 'it keeps its contents during the outage');
  link.heal();
  await view.sync();
  t.strictSame(calls, [
    [
      { kind: 'put', key: 'added', value: 'new', previous: undefined },
      { kind: 'put', key: 'changed', value: 'new', previous: 'old' },
      { kind: 'delete', key: 'deleted', value: undefined, previous: 'old' },
    ],
  ]);
  await values.delete('same');
  await view.sync();
  t.strictSame(view.toJSON(), { added: 'new', changed: 'new' }, 'and follows changes again');
});

t.test('an invalid value is reported, and the last valid one stays', async (t) => {
  const sizes = client.json('sizes/', { schema: z.number() });
  await sizes.put('a', 1);
  await client.put('sizes/b', '{');
  const invalid: string[] = [];
  await using view = await sizes.view({ onInvalid: ({ key }) => invalid.push(key) });
  await client.put('sizes/a', '"text"');
  const { revision } = await client.put('elsewhere', '');
  await view.sync();
  t.strictSame([view.toJSON(), invalid], [{ a: 1 }, ['sizes/b', 'sizes/a']]);
  t.equal(view.revision, revision, 'sync also reaches a revision that changed other keys');
  t.throws(() => (untyped(view) as Map<string, number>).set('a', 2), /read-only/);
});

t.test('a view is lost when its client closes, but not when it is closed itself', async (t) => {
  const own = cluster.connect();
  const [closed, lost] = [await own.text('none/').view(), await own.text('none/').view()];
  await closed.close();
  await own.close();
  t.match(await aborted(lost.lost), { code: ErrorCode.Stopped });
  t.notOk(closed.lost.aborted);
  await t.rejects(closed.sync(), /the view is closed/);
});

t.test('a view is lost, with a warning, when its permission is revoked', async (t) => {
  for (const name of ['root', 'app']) {
    await client.addUser(name, { password: 'secret' });
    await client.addRole(name);
    await client.grantRole(name, name);
  }
  await client.grantPermission('app', 'app/', { prefix: true });
  await client.enableAuth();
  const flags = cluster.connect({ user: 'app', password: 'secret' }).namespace('app/').text();
  const view = await flags.view();
  await flags.put('a', '1');
  await view.sync();
  t.equal(view.get('a'), '1');
  const warnings = await warningsOf(async () => {
    const root = cluster.connect({ user: 'root', password: 'secret' });
    await root.revokePermission('app', 'app/', { prefix: true });
    t.match(await aborted(view.lost), { code: ErrorCode.PermissionDenied });
  });
  t.match(warnings, [/no longer follows changes: .*permission denied/]);
});
