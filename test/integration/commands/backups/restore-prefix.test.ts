/** `backup restore-prefix` beside other clients, and with the wrong backup. */

import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import t, { type Test } from 'tap';
import type { OperatorClient } from '../../../../include/client.ts';
import {
  GuardedWrites,
  type Outcome,
} from '../../../../src/commands/backups/backup/guarded-writes.ts';
import { findDifferences } from '../../../../src/commands/backups/backup/prefix-differences.ts';
import { RestorePlan } from '../../../../src/commands/backups/backup/restore-plan.ts';
import { startOneNode } from '../../../support/commands/one-node.ts';
import { nextPoll, until } from '../../../support/wait.ts';

t.setTimeout(120_000);

const node = await startOneNode(t);
const client = node.client as OperatorClient;
const file = join(t.testdir(), 'saved.db');
const { signal } = new AbortController();

/** Saves a snapshot, and returns the command that restores from it. */
async function save(t: Test): Promise<string> {
  t.match(await node.run(`snapshot save ${file}`), { exitCode: 0 });
  return `backup restore-prefix ${file}`;
}

const names = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, n) => prefix + String(n).padStart(4, '0'));

const putAll = (keys: readonly string[], value: string) =>
  Promise.all(keys.map((key) => client.put(key, value)));

async function read(prefix: string): Promise<string[]> {
  const { kvs } = await client.range(prefix, { prefix: true });
  return kvs.map(({ key, value }) => `${key}=${value}`);
}

t.test('no key returns before an older one, also in the restore of a restore', async (t) => {
  const keys = names('/order/', 300).reverse();
  await putAll(keys, 'v');
  const restored = async (line: string): Promise<number[]> => {
    await client.delete('/order/', { prefix: true });
    t.match(await node.run(`${line} --prefix /order/`), { exitCode: 0, err: /^$/ });
    const { kvs } = await client.range('/order/', { prefix: true });
    return kvs.map(({ createRevision }) => createRevision).reverse();
  };
  const first = await restored(await save(t));
  t.strictSame(
    first,
    first.toSorted((a, b) => a - b),
  );
  // Without its oldest key, the first transaction has room for one of the second.
  await client.delete(keys[0]!);
  const second = await restored(await save(t));
  t.equal(second.length, 299);
  t.strictSame(
    second,
    second.toSorted((a, b) => a - b),
  );
});

t.test('a plan that exceeds its memory keeps the order, each time it is read', async (t) => {
  const keys = names(`/${'k'.repeat(100)}`, 3_000);
  const pairOf = (key: Buffer) => {
    const createRevision = 2 ** 45 - Number(key.toString().slice(-4));
    return { key, value: key, createRevision, modRevision: 1, version: 1, lease: 0n };
  };
  const range = async (key: Buffer) => ({ kvs: [pairOf(key)] });
  const plan = new RestorePlan({ range } as unknown as OperatorClient, 64 * 1024);
  t.teardown(() => plan.close());
  const differences = keys.map((name) => {
    const key = Buffer.from(name);
    return { kind: 'update', key, saved: pairOf(key), modRevision: 7, freesSpace: true } as const;
  });
  for (const difference of differences) plan.add(difference);
  for (const _ of [1, 2])
    t.ok(isDeepStrictEqual(await Array.fromAsync(plan), differences.toReversed()));
});

t.test('a write skips the keys that changed, and those whose lease has ended since', async (t) => {
  const { id: lease } = await client.grantLease(600);
  await putAll(['/w/created', '/w/deleted', '/w/quiet', '/w/updated'], 'old');
  const { revision } = await client.put('/w/leased', 'old', { lease });
  await client.delete('/w/', { prefix: true });
  await putAll(['/w/deleted', '/w/extra', '/w/updated'], 'new');
  const backup = { pages: () => client.pages('/w/', { prefix: true, revision }) };
  const scope = { key: Buffer.from('/w/'), prefix: true, excluded: [], onlyMissing: false, signal };
  const differences = await Array.fromAsync(findDifferences(backup, client, scope));
  await putAll(['/w/created', '/w/extra', '/w/updated'], 'newer');
  await client.delete('/w/deleted');
  await client.revokeLease(lease);
  const outcomes: Outcome[] = [];
  const writes = new GuardedWrites(client, (outcome) => outcomes.push(outcome), signal);
  for (const difference of differences) await writes.add(difference);
  await writes.send();
  t.strictSame(outcomes, ['changed', 'changed', 'changed', 'skip', 'create', 'changed']);
  t.strictSame(await read('/w/'), [
    '/w/created=newer',
    '/w/extra=newer',
    '/w/quiet=old',
    '/w/updated=newer',
  ]);
});

t.test('a busy key is named, and keeps no other from returning', async (t) => {
  await putAll([...names('/busy/a', 128), '/busy/leases/n', '/busy/secret'], 'old');
  const line = `${await save(t)} --prefix /busy/`;
  await client.delete('/busy/', { prefix: true });
  // After the first transaction, this limit holds back the second until it is deleted.
  await client.setRateLimit({ prefix: '/busy/secret' }, { bytesPerSecond: 1 });
  await client.txn({ then: [{ get: '/busy/secret' }, { put: 'other', value: 'v'.repeat(100) }] });
  const command = node.start(line);
  await until(async () => (await client.get('/busy/a0127')) !== undefined, { pause: nextPoll });
  await client.put('/busy/leases/n', 'new');
  await client.deleteRateLimit({ prefix: '/busy/secret' });
  t.match(await command.ended, {
    exitCode: 1,
    out: /\? "\/busy\/leases\/n"\n\+ "\/busy\/secret"\n.*129 created/,
    err: /skipped 1 key \("\/busy\/leases\/n"\) that another client changed.*--exclude/,
  });
  t.strictSame((await read('/busy/')).slice(-2), ['/busy/leases/n=new', '/busy/secret=old']);

  await client.delete('/busy/a0000');
  await putAll(['/busy/leases/extra', '/busy/secret'], 'new');
  const excluding = `${line} --exclude /busy/leases/ --exclude /busy/a --delete-extra`;
  t.match(await node.run(excluding), { exitCode: 0, out: /^~ "\/busy\/secret"\nRestored/ });
});

t.test('the restore fails if a key is deleted again, but not if its lease ends', async (t) => {
  const { id: lease } = await client.grantLease(600);
  await client.put('/gc/event', 'v', { lease });
  await putAll(['/gc/claim', '/gc/pod'], 'v');
  const line = `${await save(t)} --prefix /gc/`;
  for (const key of ['/gc/event', '/gc/claim']) await client.delete(key);
  const command = node.start(line);
  await command.printed('/gc/claim');
  await Promise.all([
    client.delete('/gc/claim'),
    client.delete('/gc/pod'),
    client.revokeLease(lease),
  ]);
  t.match(await command.ended, {
    exitCode: 1,
    out: 'x "/gc/claim"\nx "/gc/pod"\n',
    err: /has deleted 2 keys \("\/gc\/claim", "\/gc\/pod"\) of the backup again\. If they should/,
  });
});

t.test('keys that the backup lacks are deleted only with --delete-extra', async (t) => {
  const line = await save(t);
  await putAll(['/extra/a', '/extra/b'], 'live');
  t.match(await node.run(`${line} --prefix /extra/`), {
    exitCode: 0,
    err: /left 2 keys \("\/extra\/a", "\/extra\/b"\) that the backup lacks.*--delete-extra/,
  });
  t.match(await node.run(`${line} --exact-key /extra/a`), {
    exitCode: 1,
    err: /"\/extra\/a" is not restored, because the backup lacks it/,
  });
  t.strictSame(await read('/extra/'), ['/extra/a=live', '/extra/b=live']);
  t.match(await node.run(`${line} --exact-key /extra/a --delete-extra`), { exitCode: 0 });
  t.strictSame(await read('/extra/'), ['/extra/b=live']);
});

t.test('a skipped --exact-key is an error, and a prefix names its neighbours', async (t) => {
  const { id: lease } = await client.grantLease(600);
  await client.put('/leased', 'v', { lease });
  await putAll(['/alpha', '/alpha/a', '/alpha2/a'], 'v');
  const line = await save(t);
  await client.revokeLease(lease);
  await client.delete('/alpha', { prefix: true });
  t.match(await node.run(`${line} --exact-key /leased`), {
    exitCode: 1,
    err: /"\/leased" is not restored, because its lease has ended/,
  });
  t.match(await node.run(`${line} --prefix /alpha --dry-run`), {
    exitCode: 0,
    err: /"\/alpha" also covers 1 key \("\/alpha2\/a"\) outside "\/alpha\/"/,
  });
  for (const prefix of ['/alpha/', '/alpha2']) {
    t.match(await node.run(`${line} --prefix ${prefix} --dry-run`), { exitCode: 0, err: /^$/ });
  }
  await client.put('/omega2/later', 'v');
  t.match(await node.run(`${line} --prefix /omega --dry-run`), { err: /also covers .*omega2/ });
});

t.test('flags that contradict each other are rejected', async (t) => {
  for (const [flags, err] of [
    ['--prefix /a/ --exclude leases/', /--exclude "leases\/" is not a part of --prefix/],
    ['--prefix /a/ --exclude /a/', /give a longer prefix that starts with "\/a\/"/],
    ['--exact-key /a --exclude /ab', /--exclude needs --prefix/],
    ['--prefix /a/ --only-missing --delete-extra', /not both/],
  ] as const) {
    t.match(await node.run(`backup restore-prefix ${file} ${flags}`), { exitCode: 128, err });
  }
});
