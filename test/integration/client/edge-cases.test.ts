/** Edge cases of the library that need a cluster, on simulated time. */

import t, { type Test } from 'tap';
import { z } from 'zod';
import { type Client, PAGE_BYTES } from '../../../include/client.ts';
import {
  type ConnectedClient,
  createQueue,
  ErrorCode,
  registerService,
  WATCH_BUFFER_BYTES,
} from '../../../src/client/library.ts';
import { kinshipOf } from '../../../src/client/routing/history-guard.ts';
import { perform, type Stage, TOKEN_TTL_MS } from '../../support/client/events/stage.ts';
import { untyped } from '../../support/client/library-cluster.ts';
import { aborted, cleanedUp } from '../../support/client/recipes/embedded.ts';

type Play = (t: Test, client: ConnectedClient, stage: Stage) => Promise<void>;

function play(title: string, warnings: readonly RegExp[], run: Play): void {
  t.test(title, async (t) => {
    const emitted = await perform((stage) => run(t, stage.connect().client, stage));
    t.match([...new Set(emitted)], warnings);
    t.equal(new Set(emitted).size, warnings.length, 'there is no other warning');
  });
}

t.test('a client follows only histories that descend from its own', async (t) => {
  const own = { history: 2, ancestors: [1] };
  const kinship = (history: number, ancestors: number[], isUpgraded = false) =>
    kinshipOf(own, { history, ancestors, isUpgraded }, true);
  t.equal(kinship(3, [2]), 'successor');
  t.equal(kinship(3, []), 'unrelated');
  t.equal(kinship(1, []), 'superseded');
  t.equal(kinship(0, [2]), 'undecided');
  t.equal(kinship(3, [], true), 'same', 'renumbered by a downgrade to 0.2');
  t.equal(kinshipOf(own, undefined, true), 'same', 'an older release');
  t.equal(kinshipOf(own, undefined, false), 'unrelated');
});

play('a lock from before a restore fails whenHeld', [/was restored/], async (t, client, stage) => {
  const held = await client.lock('lock', { ttlSeconds: 600 });
  const backup = await stage.backUp();
  for (const bump of [0, 1_000]) {
    await stage.restore(backup, bump);
    t.equal((await client.get(held.key))?.createRevision, held.token, 'its key is restored');
    t.notOk((await client.transaction().whenHeld(held).put('a', '').commit()).succeeded);
    await held.release();
  }
});

play('a clean-up spares a key that is in use again', [], async (t, client, stage) => {
  const first = await stage.admin.lock('lock');
  const lease = await client.holdLease(60);
  const stopping = new AbortController();
  const cancelled = client.lock('lock', { lease, signal: stopping.signal });
  await stage.sleep(500);
  stopping.abort();
  const waiting = client.lock('lock', { lease });
  await t.rejects(cancelled, { name: 'AbortError' });
  await stage.sleep(500);
  t.equal(await client.tryLock('lock', { lease }), undefined);
  await first.release();
  const held = await waiting;
  await stage.sleep(2_000);
  t.notOk(held.lost.aborted);
});

play('close finishes the clean-up of a cancelled wait', [], async (t, client, stage) => {
  await stage.admin.lock('lock');
  const stopping = new AbortController();
  const cancelled = client.lock('lock', { signal: stopping.signal });
  await stage.sleep(500);
  stopping.abort();
  await t.rejects(cancelled);
  await client.close();
  t.equal((await stage.admin.range('lock/', { prefix: true })).count, 1);
});

play('many locks share a lease quietly, and are lost with it', [], async (t, client, stage) => {
  const lease = await client.holdLease(5);
  const locks = await Promise.all(
    Array.from({ length: 30 }, (_, n) => client.lock(`${n}`, { lease })),
  );
  lease.stop();
  stage.killAll();
  for (const { lost } of locks) t.match(await aborted(lost), { message: /no longer renewed/ });
});

play('a replaced registration is lost, and leaves its successor', [], async (t, client, stage) => {
  const old = await registerService(client, 'web', { address: 'a:1' });
  const next = await registerService(client, 'web', { address: 'a:1' });
  t.match(await aborted(old.lost), { code: ErrorCode.NotHeld });
  await stage.sleep(2_000);
  t.notOk(next.lost.aborted);
});

play(
  'a dead letter has its reason',
  [/becomes a dead letter/, /onError callback failed/],
  async (t, client) => {
    const queue = client.workQueue('q', { attemptsMax: 1, schema: z.number() });
    await client.workQueue('q').add('text');
    const id = await queue.add(1);
    await client.put('q/dead/stored-by-0.3', '2');
    const stopping = new AbortController();
    const fail = async (): Promise<void> => {
      stopping.abort();
      throw new Error('no printer');
    };
    await queue.work(fail, { signal: stopping.signal, onError: fail });
    const { entries } = await queue.deadLetters.list();
    t.match(entries, [{ reason: /invalid value/ }, { reason: 'Error: no printer' }, { value: 2 }]);
    t.strictSame(await queue.deadLetters.entry(id), entries[1]);
    t.equal(await client.text().get(`q/dead/${id}`), '1', 'release 0.3 can read it');
    for (const { key } of entries) t.ok(await queue.deadLetters.delete(key));
    t.equal((await client.range('q/', { prefix: true })).count, 0);
  },
);

play('a watch with onInvalid continues past an invalid value', [], async (t, client) => {
  const { revision: startRevision } = await client.put('c/a', '{');
  await client.put('c/b', '1');
  const invalid: string[] = [];
  const watch = client
    .json('c/')
    .watch({ startRevision, onInvalid: ({ key }) => invalid.push(key) });
  t.match((await watch[Symbol.asyncIterator]().next()).value, { changes: [{ key: 'b' }] });
  t.strictSame(invalid, ['c/a']);
});

play('a suspended watch keeps its token in use', [], async (t, client, stage) => {
  const watcher = stage
    .connect({ token: await stage.newToken() })
    .client.watch('a', { prevKv: true });
  await watcher.created;
  for (let count = 0; count < 6; count += 1)
    await client.put('a', Buffer.alloc(WATCH_BUFFER_BYTES / 8));
  await stage.sleep(3 * TOKEN_TTL_MS);
  const { revision } = await client.put('a', '');
  for await (const batch of watcher)
    if (batch.revision === revision) return void t.pass('it resumed');
});

play('a condition on a typed key compares values', [], async (t, client) => {
  const key = client.json('').at('a');
  const cases = [
    ['"shipped"', 'shipped', true],
    ['"shipped"', 'open', false],
    ['"shipped"', '"shipped"', true],
    ['5', 5, true],
    ['null', null, true],
    ['{ "b": 2, "a": 1 }', { a: 1, b: 2 }, true],
    ['{"a":1}', { a: 2 }, false],
  ] as const;
  for (const [stored, value, isEqual] of cases) {
    await client.put('a', stored);
    for (const operator of ['=', '!='] as const) {
      const { succeeded } = await client.transaction().when(key, { value, operator }).commit();
      t.equal(succeeded, isEqual === (operator === '='), `${stored} ${operator}`);
    }
  }
  await t.rejects(
    client
      .transaction()
      .when(key, untyped({ value: 9, operator: '<' }))
      .commit(),
    /stored bytes/,
  );
});

play('a transaction accepts no misspelled write', [], async (t, client) => {
  for (const step of [
    { put: 'a', vaule: '' },
    { delete: 'a', recursive: true },
    { put: 'a', when: [] },
  ]) {
    await t.rejects(client.txn({ then: [step] }), { code: ErrorCode.FrameMalformed });
  }
});

play('a snapshot is not taken from an unrelated cluster', [], async (t, client, stage) => {
  await client.put('a', '');
  const save = () => client.snapshot(() => {});
  await t.rejects(save(), { code: ErrorCode.PermissionDenied }, 'its own cluster responds');
  await stage.found();
  await t.rejects(save(), { code: ErrorCode.ClusterMismatch });
});

play('a work queue above its quota retries, buries and drains', [], async (t, client, stage) => {
  const queue = client.workQueue<number>('mail', { attemptsMax: 2 });
  for (const job of [1, 2, 3, 4]) await queue.add(job);
  await stage.admin.setQuota('mail/', { hardKeys: 1, hardBytes: 1 });
  const stop = new AbortController();
  const attempts: string[] = [];
  const handle = ({ value, attempt }: { value: number; attempt: number }): void => {
    if (attempts.push(`${value}.${attempt}`) === 6) stop.abort();
    if (value === 1 || (value === 2 && attempt === 1)) throw new Error('failed');
  };
  await queue.work(handle, { concurrency: 3, signal: stop.signal, onError: () => {} });
  t.strictSame(attempts.sort(), ['1.1', '1.2', '2.1', '2.2', '3.1', '4.1']);
  t.strictSame(await queue.counts(), { waiting: 0, active: 0, dead: 1 });
  await t.rejects(client.put('mail/x', '', { ttlSeconds: 600 }), { code: ErrorCode.QuotaExceeded });
  await stage.sleep(1_000);
  t.strictSame((await stage.admin.leases()).ids, [], 'the rejected write leaves no lease');
});

play(
  'a cancelled take puts its item back once the quota has space',
  [],
  async (t, client, stage) => {
    const admin = stage.admin;
    await createQueue(admin, 'q').add('item');
    await admin.setQuota('q/', { hardBytes: 1 });
    const stop = new AbortController();
    const txn: Client['txn'] = (...args) => {
      const reply = client.txn(...args);
      queueMicrotask(() => stop.abort(new Error('cancelled')));
      return reply;
    };
    await client.put('session', '');
    await t.rejects(
      createQueue({ ...client, txn }, 'q').take({ signal: stop.signal }),
      /cancelled/,
    );
    await stage.sleep(3_000);
    t.equal((await admin.range('q/', { prefix: true })).count, 0);
    await admin.deleteQuota('q/');
    await cleanedUp(client);
    t.equal((await admin.range('q/', { prefix: true })).count, 1);
  },
);

play('a lock without a watch still notices its loss', [], async (t, client, stage) => {
  await stage.admin.setRateLimit({ user: 'app' }, { watchesMax: 1 });
  await stage.sleep(500);
  for (const each of stage.connectToEach()) await each.client.watch('other').created;
  const held = await client.lock('x', { ttlSeconds: 600 });
  await stage.sleep(3_000);
  t.notOk(held.lost.aborted);
  await stage.admin.delete(held.key);
  t.match(await aborted(held.lost), { message: /its key was deleted/ });
  await cleanedUp(client);
});

play('a rate limit delays the later pages of a range', [], async (t, client, stage) => {
  const admin = stage.admin;
  for (const key of 'ab') await admin.put(`big/${key}`, Buffer.alloc(PAGE_BYTES));
  await admin.setRateLimit({ prefix: 'big/' }, { bytesPerSecond: PAGE_BYTES / 16 });
  await stage.sleep(500);
  t.equal((await Array.fromAsync(client.pages('big/', { prefix: true }))).length, 2);
});
