/** Authentication and authorization on the native port, over real connections. */

/** Authentication and authorization on the native port, over real connections. */

import t, { type Test } from 'tap';
import type { Client, OperatorClient, RangeOptions } from '../../../../include/client.ts';
import { AuthAction, ROOT } from '../../../../include/kvstore.ts';
import { ErrorCode, KvorumError } from '../../../../include/rpc.ts';
import {
  addUser,
  clientOf,
  enableAuth,
  grant,
  PASSWORD,
  revoke,
} from '../../../support/node/admit/auth-fixture.ts';
import { LoneMember } from '../../../support/node/lone-member.ts';

t.setTimeout(120_000);

const asUser = (user: string) => ({ user, password: PASSWORD });

/** Returns the outcome of each kind of request: `ok` or the error name. */
async function outcomes(client: Client): Promise<Record<string, string>> {
  const requests: Record<string, () => Promise<unknown>> = {
    put: () => client.put('a', '1'),
    get: () => client.get('a'),
    'get, maybe stale': () => client.get('a', { serializable: true }),
    delete: () => client.delete('a'),
    txn: () => client.txn({ then: [{ get: 'a' }] }),
    watch: async () => {
      const watcher = client.watch('a');
      try {
        await watcher.progress();
      } finally {
        await watcher.close();
      }
    },
    grantLease: () => client.grantLease(60),
    leases: () => client.leases(),
    leaseTimeToLive: () => client.leaseTimeToLive(5n, { keys: true }),
    keepAliveLease: () => client.keepAliveLease(5n),
    members: () => client.members(),
    alarms: () => client.alarms(),
    status: () => client.status(),
    standing: () => (client as OperatorClient).standing(),
    compact: () => client.compact(1),
    sessions: () => client.sessions(),
    hashKv: () => client.hashKv(),
    metrics: () => client.metrics(),
    setLogLevel: () => client.setLogLevel('info'),
    logTail: () => client.logTail(),
    clients: () => (client as OperatorClient).clients(),
    blockClients: () => (client as OperatorClient).blockClients({ user: 'nobody' }, 1),
    snapshot: () => client.snapshot(() => {}),
    moveLeader: () => client.moveLeader(0),
    changeMembers: () => client.updateMember(0, { name: 'a' }),
    usage: () => (client as OperatorClient).usage(),
    quotas: () => (client as OperatorClient).quotas(),
    setQuota: () => (client as OperatorClient).setQuota('q', { softKeys: 1 }),
    changeAuth: () => client.changeAuth({ action: AuthAction.RoleAdd, role: 'x' }),
  };
  const answers: Record<string, string> = {};
  for (const [name, request] of Object.entries(requests)) {
    answers[name] = await request().then(
      () => 'ok',
      (error: unknown) => {
        if (!(error instanceof KvorumError)) throw error;
        return Object.entries(ErrorCode).find(([, code]) => code === error.code)![0];
      },
    );
  }
  return answers;
}

/** Starts a member with authentication, and a user who may read and write from `key` to `end`. */
async function startWithAnn(t: Test, key: string, end = '') {
  const lone = await LoneMember.start(t);
  const root = await enableAuth(t, [lone.endpoint]);
  await addUser(root, 'ann', key, end);
  return { lone, root, ann: clientOf(t, [lone.endpoint], asUser('ann')) };
}

t.test('CVE-2026-33413: nothing is served without a login', async (t) => {
  const lone = await LoneMember.start(t);
  await enableAuth(t, [lone.endpoint]);
  const answers = await outcomes(clientOf(t, [lone.endpoint]));
  t.strictSame(new Set(Object.values(answers)), new Set(['UserEmpty']), JSON.stringify(answers));
});

t.test('a user can do what the roles permit, and no admin operation', async (t) => {
  const { root, ann } = await startWithAnn(t, 'a');
  await root.put('b', '1');
  const answers = await outcomes(ann);
  const refused = Object.keys(answers).filter((name) => answers[name] !== 'ok');
  t.strictSame(refused, [
    ...['compact', 'sessions', 'hashKv', 'metrics', 'setLogLevel', 'logTail'],
    ...['clients', 'blockClients', 'snapshot', 'moveLeader', 'changeMembers'],
    ...['usage', 'setQuota', 'changeAuth'],
  ]);
  t.equal((await (ann as OperatorClient).standing()).dataDir, '', 'only root learns the path');
  t.not((await (root as OperatorClient).standing()).dataDir, '');
  await t.rejects(ann.get('b'), { code: ErrorCode.PermissionDenied });
  await t.rejects(ann.put('b', '2'), { code: ErrorCode.PermissionDenied });
  const all = await outcomes(root);
  t.strictSame(new Set(Object.values(all)), new Set(['ok']), JSON.stringify(all));
});

t.test('a user sees its own limits and their usage, and no others', async (t) => {
  const { root, ann } = await startWithAnn(t, '/ann/', '/ann0');
  const operator = root as OperatorClient;
  await root.put('/ann/a', 'value');
  for (const prefix of ['', '/ann', '/ann/', '/ann/logs/', '/bob/']) {
    await operator.setQuota(prefix, { hardKeys: 10 });
    await operator.setRateLimit({ prefix }, { watchesMax: 1 });
  }
  for (const user of ['ann', 'bob']) await operator.setRateLimit({ user }, { watchesMax: 1 });
  const { quotas, rateLimits, ids } = await (ann as OperatorClient).quotas();
  t.strictSame(
    quotas.map(({ prefix, usedBytes }) => `${prefix} ${usedBytes}`),
    ['/ann/ 11', '/ann/logs/ 0'],
  );
  t.strictSame(
    rateLimits.map(({ target }) => `${target}`),
    ['ann', '/ann/', '/ann/logs/'],
  );
  const all = await operator.quotas();
  t.strictSame(
    ids,
    [2, 3, 5, 9, 10].map((at) => all.ids![at]),
  );
});

t.test('a list of leases leaves out those with an unreadable key', async (t) => {
  const { root, ann } = await startWithAnn(t, 'a');
  const [own, other] = [await root.grantLease(600), await root.grantLease(600)];
  await root.put('a', '1', { lease: own.id });
  t.equal((await ann.leases()).ids.length, 2, 'a lease without keys needs none');
  await root.put('b', '1', { lease: other.id });
  t.hasStrict(await ann.leases(), { ids: [own.id], isPartial: true });
  t.equal((await root.leases()).ids.length, 2);
  await root.revokeLease(other.id);
  t.strictSame((await ann.leases()).ids, [own.id]);
});

t.test('GHSA-xg4h-6gfc-h4m8: a watch from one readable key on shows no others', async (t) => {
  const { ann } = await startWithAnn(t, 'a');
  for (const how of [{ fromKey: true }, { rangeEnd: 'c' }, { prefix: true }]) {
    const watcher = ann.watch('a', how);
    await t.rejects(watcher.progress(), { code: ErrorCode.PermissionDenied });
    await watcher.close();
  }
});

t.test('a range returns only readable keys if a role filters ranges', async (t) => {
  const { root, ann } = await startWithAnn(t, 'b', 'd');
  await root.changeAuth(grant('ann', 'f'));
  for (const key of ['a', 'b', 'c', 'd', 'e', 'f', 'g']) await root.put(key, key);
  const read = async (key: string, how: RangeOptions): Promise<string> => {
    const { kvs, more, count } = await ann.range(key, how);
    return `${kvs.map((kv) => kv.key).join('')}${more ? '+' : ''} ${count}`;
  };
  await t.rejects(read('a', { rangeEnd: 'z' }), { code: ErrorCode.PermissionDenied });
  await root.filterRanges('ann', true);
  t.equal(await read('a', { rangeEnd: 'z' }), 'bcf 3');
  t.equal(await read('a', { rangeEnd: 'z', limit: 2 }), 'bc+ 3');
  t.equal(await read('c\0', { rangeEnd: 'z', limit: 2 }), 'f 1');
  t.equal(await read('g', { rangeEnd: 'z' }), ' 0', 'none of it');
  t.equal(await read('a', { rangeEnd: 'z', countOnly: true }), ' 3');
  await t.rejects(ann.get('a'), { code: ErrorCode.PermissionDenied });
  await t.rejects(ann.delete('a', { rangeEnd: 'z' }), { code: ErrorCode.PermissionDenied });
  await t.rejects(ann.txn({ then: [{ get: 'a', rangeEnd: 'z' }] }), {
    code: ErrorCode.PermissionDenied,
  });
});

t.test('a watch is cancelled when its user loses read permission', async (t) => {
  const { root, ann } = await startWithAnn(t, 'a');
  await root.changeAuth(grant('ann', 'b'));
  const [revoked, kept] = [ann.watch('a'), ann.watch('b')];
  await Promise.all([revoked.progress(), kept.progress()]);
  await root.changeAuth(revoke('ann', 'a'));
  await Promise.all([root.put('a', 'secret'), root.put('b', 'news')]);
  const seen: string[] = [];
  await t.rejects(
    async () => {
      for await (const { events } of revoked) for (const { kv } of events) seen.push(`${kv.value}`);
    },
    { code: ErrorCode.PermissionDenied },
  );
  t.strictSame(seen, []);
  for await (const { events } of kept) {
    t.strictSame(
      events.map(({ kv }) => `${kv.value}`),
      ['news'],
    );
    break;
  }
});

t.test('after a password change a client logs in again or fails with AuthFailed', async (t) => {
  const { root, ann } = await startWithAnn(t, 'a');
  await ann.put('a', '1');
  const passwordHash = await root.hashPassword(PASSWORD, 4);
  await root.changeAuth({ action: AuthAction.UserPassword, user: 'ann', passwordHash });
  await ann.put('a', '2');
  const other = await root.hashPassword('other', 4);
  await root.changeAuth({ action: AuthAction.UserPassword, user: 'ann', passwordHash: other });
  await t.rejects(ann.put('a', '3'), { code: ErrorCode.AuthFailed });
  await t.rejects(ann.get('a'), { code: ErrorCode.AuthFailed });
  t.equal(String((await root.get('a'))?.value), '2');
});

t.test('requests of a deleted user fail with AuthFailed', async (t) => {
  const { root, ann } = await startWithAnn(t, 'a');
  await ann.put('a', '1');
  await root.changeAuth({ action: AuthAction.UserDelete, user: 'ann' });
  await t.rejects(ann.put('a', '2'), { code: ErrorCode.AuthFailed });
  await t.rejects(ann.get('a'), { code: ErrorCode.AuthFailed });
});

t.test('a wrong password, an unknown user and a wrong token are rejected', async (t) => {
  const lone = await LoneMember.start(t, { gate: { bcryptCost: 4 } });
  await enableAuth(t, [lone.endpoint]);
  const refused = [
    [{ user: ROOT, password: 'wrong' }, ErrorCode.AuthFailed],
    [{ user: 'nobody', password: PASSWORD }, ErrorCode.AuthFailed],
    [{ token: 'wrong' }, ErrorCode.InvalidAuthToken],
  ] as const;
  for (const [who, code] of refused) {
    await t.rejects(clientOf(t, [lone.endpoint], who).get('a'), { code });
  }
});
