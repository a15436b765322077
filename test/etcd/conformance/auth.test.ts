/** With authentication enabled, etcd clients get the same results from kvorum as from etcd. */

import { Etcd3 } from 'etcd3';
import t from 'tap';
import type { Outcome } from '../../support/child.ts';
import { etcdctl, PATIENT } from '../../support/conformance/etcdctl.ts';
import { startEtcd, startGateways } from '../../support/conformance/servers.ts';
import { needs } from '../../support/requirements.ts';

/** The commands to run in order, each with its stdin. */
const SESSION: readonly (readonly [args: string, input?: string])[] = [
  ['auth enable'],
  ['user add root:secret'],
  ['user add root:other'],
  ['user add ann --interactive=false', 'word\n'],
  ['user add bob:word'],
  ['user add tom --no-password'],
  ['user list'],
  ['role add app'],
  ['role add app'],
  ['role add more'],
  ['role grant-permission app readwrite app/ --prefix'],
  ['role grant-permission app read conf'],
  ['role grant-permission app write from --from-key'],
  ['role grant-permission app read a c'],
  ['role grant-permission none read a'],
  ['role get app'],
  ['role get app -w json'],
  ['role revoke-permission app a c'],
  ['role revoke-permission app a c'],
  ['role list'],
  ['user grant-role ann app'],
  ['user grant-role ann app'],
  ['user grant-role ann none'],
  ['user grant-role nobody app'],
  ['user get ann'],
  ['user get ann --detail'],
  ['user revoke-role ann more'],
  ['put conf 1'],
  ['put app/a 1'],
  ['put zoo 1'],
  ['--user=ann:word get conf'],
  ['auth enable'],
  ['get conf'],
  ['user list'],
  ['--user=ann:word get conf'],
  ['--user=ann:wrong get conf'],
  ['--user=nobody:word get conf'],
  ['--user=tom:word get conf'],
  ['--user=bob:word get conf'],
  ['--user=ann:word put conf 2'],
  ['--user=ann:word put app/b 2'],
  ['--user=ann:word get app/ --prefix'],
  ['--user=ann:word get a z'],
  ['--user=ann:word del app/ --prefix --prev-kv'],
  ['--user=ann:word txn', 'ver("conf") > "0"\n\nput app/c 1\n\nput conf 1\n\n'],
  ['--user=ann:word txn', 'ver("conf") > "0"\n\nput app/c 1\n\nget conf\n\n'],
  ['--user=ann:word watch zoo'],
  ['--user=ann:word lease grant 100 -w fields'],
  ['--user=ann:word lease list'],
  ['--user=ann:word user list'],
  ['--user=ann:word user get ann'],
  ['--user=ann:word user get bob'],
  ['--user=ann:word role get app'],
  ['--user=ann:word role get more'],
  ['--user=ann:word role add mine'],
  ['--user=root:secret compaction 1'],
  ['--user=ann:word snapshot save /nowhere/file'],
  ['--user=ann:word member remove 1234'],
  ['--user=root:secret user delete root'],
  ['--user=root:secret user revoke-role root root'],
  ['--user=root:secret role delete root'],
  ['--user=root:secret role get root'],
  ['--user=root:secret user passwd ann --interactive=false', 'changed\n'],
  ['--user=ann:word get conf'],
  ['--user=ann:changed get conf'],
  ['--user=root:secret role delete app'],
  ['--user=ann:changed get conf'],
  ['--user=root:secret user get ann'],
  ['--user=root:secret user delete ann'],
  ['--user=ann:changed get conf'],
  ['--user=root:secret endpoint health'],
  ['endpoint health'],
  ['--user=root:secret auth disable'],
  ['--user=root:secret get conf'],
  ['get conf'],
  ['user list'],
];

t.setTimeout(240_000);

/** Strips the server address, durations and lease-specific values from an outcome. */
function comparable({ code, output, errorOutput }: Outcome): object {
  const alike = (text: string): string =>
    text
      .replace(/127\.0\.0\.1:\d{4,}/g, 'ENDPOINT')
      .replace(/took = [\d.]+(µs|ms|s)/, 'took')
      .replace(/"(cluster_id|member_id|raft_term)":\d+/g, '"$1":0')
      .replace(/^"(ClusterID|MemberID|RaftTerm|ID)" : \d+$/gm, '"$1" : n')
      .replace(/\b[0-9a-f]{15,16}\b/g, 'ID');
  const errors = errorOutput.split('\n').filter((line) => !line.startsWith('{'));
  return { code, output: alike(output), errors: errors.map(alike) };
}

/** Each command logs in. The test of npm etcd3 uses the default cost. */
const CHEAP_HASHES = ['--bcrypt-cost=4'];

t.test(
  'etcdctl prints the same for auth commands as against etcd',
  needs('etcdctl', 'etcd'),
  async (t) => {
    const [etcd, { clientEndpoints }] = await Promise.all([
      startEtcd(t, CHEAP_HASHES),
      startGateways(t, 1, CHEAP_HASHES),
    ]);
    for (const [command, input] of SESSION) {
      const [ours, theirs] = await Promise.all(
        [clientEndpoints[0]!, etcd].map((each) =>
          etcdctl(each, [...PATIENT, ...command.split(' ')], input),
        ),
      );
      t.strictSame(comparable(ours!), comparable(theirs!), command);
    }
  },
);

t.test('npm etcd3 logs in, and logs in again when its token is invalidated', async (t) => {
  const { clientEndpoints } = await startGateways(t);
  const hosts = `http://${clientEndpoints[0]}`;
  const open = (username: string, password: string): Etcd3 => {
    const client = new Etcd3({ hosts, auth: { username, password } });
    t.teardown(() => client.close());
    return client;
  };
  const anonymous = new Etcd3({ hosts });
  t.teardown(() => anonymous.close());
  await anonymous.user('root').create('secret');
  await anonymous.role('root').create();
  await anonymous.user('root').addRole('root');
  await anonymous.role('app').create();
  await anonymous
    .role('app')
    .grant({ permission: 'Readwrite', range: anonymous.range({ prefix: 'a' }) });
  await anonymous.user('ann').create('word');
  await anonymous.user('ann').addRole('app');
  await anonymous.auth.authEnable();

  await t.rejects(anonymous.get('a').string(), /user name is empty/);
  const ann = open('ann', 'word');
  await ann.put('a').value('1');
  t.equal(await ann.get('a').string(), '1');
  await t.rejects(ann.put('b').value('1').exec(), /permission denied/);
  await t.rejects(open('ann', 'wrong').get('a').string(), /authentication failed/);

  // Disabling authentication invalidates all tokens, including those in use.
  const root = open('root', 'secret');
  await root.auth.authDisable();
  await anonymous.auth.authEnable();
  t.equal(await ann.get('a').string(), '1');
});
