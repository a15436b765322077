/** What deployment scripts pass to etcdctl and read from it, under `kvorum etcdctl`. */

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import t from 'tap';
import { ETCD_VERSION } from '../../../../include/gateway.ts';
import { AlarmAction, AlarmKind } from '../../../../include/kvstore.ts';
import { FrameType } from '../../../../include/rpc.ts';
import { readEtcdctl } from '../../../../src/commands/etcdctl/etcdctl.ts';
import { memberIdOf } from '../../../../src/gateway/calls/member-id.ts';
import { runCommand } from '../../../support/commands/fake-terminal.ts';
import { startOneNode } from '../../../support/commands/one-node.ts';
import { freePorts } from '../../../support/free-ports.ts';
import { addUser, enableAuth, PASSWORD } from '../../../support/node/admit/auth-fixture.ts';
import { LoneMember } from '../../../support/node/lone-member.ts';

t.setTimeout(300_000);

const V2 = { ETCDCTL_API: '2' };

t.test('flags are read in any position and spelling, but not after --', async (t) => {
  const cases: readonly [given: string, read: string, environment?: Record<string, string>][] = [
    ['endpoint --cluster status', 'endpoint status --cluster'],
    ['endpoint --rev 5 -w json hashkv', 'endpoint hashkv --rev 5 -w json'],
    ['--limit 1 get --prefix a', 'get --limit 1 --prefix a'],
    ['--endpoints a:1 get k --endpoints=b:2,c:3', '--endpoints=a:1,b:2,c:3 get k'],
    ['get k -wjson --debug', 'get k --write-out=json'],
    ['--password -d lock k -- ls -d --debug -wx', '--password -d lock k -- ls -d --debug -wx'],
    ['snapshot save f', 'snapshot save --format=etcd f'],
    ['-C a:1 --no-sync -o json ls /', '--endpoints=a:1 v2 ls --output=json /', V2],
    ['-peers a:1 -endpoint b:2 set k v -ttl 5', '--endpoints=b:2 v2 set k v --ttl 5', V2],
    [
      '--ca-file c --cert-file d --key-file e -u f:g --timeout 1s --total-timeout 2s get k',
      '--cacert=c --cert=d --key=e --user=f:g --dial-timeout=1s --command-timeout=2s v2 get k',
      V2,
    ],
    [
      'member add m http://a:1',
      '--endpoints=a:2 --cacert=c member add m --peer-urls=http://a:1',
      { ...V2, ETCDCTL_PEERS: 'a:2', ETCDCTL_CA_FILE: 'c' },
    ],
  ];
  for (const [given, read, environment = {}] of cases) {
    const line = await readEtcdctl(['etcdctl', ...given.split(' ')], environment);
    t.equal('args' in line && line.args.join(' '), read, given);
  }
  t.match(await readEtcdctl(['etcdctl', '--version'], V2), { answer: /\nAPI version: 2\n$/ });
});

t.test('etcdutl accepts --timeout anywhere', async (t) => {
  for (const given of ['--timeout 5s snapshot status f', 'snapshot status f --timeout=0']) {
    const line = await readEtcdctl(['etcdutl', ...given.split(' ')], {});
    t.strictSame('args' in line && line.args, ['snapshot', 'status', 'f'], given);
  }
});

t.test('against a node', async (t) => {
  const { endpoint, client, run } = await startOneNode(t);
  const url = `http://${endpoint}`;
  const ctl = (line: string, environment = {}) =>
    runCommand(['etcdctl', '--endpoints', url, ...line.split(' ')], { environment });
  const { clusterId } = await client.members();
  const idOf = (node: number): string => memberIdOf(clusterId, node).toString(16);
  const [id, decimal] = [idOf(0), memberIdOf(clusterId, 0)];
  const [sparePort, deadPort] = await freePorts(2);
  const peer = `http://127.0.0.1:${sparePort}`;

  await t.test("IDs, the version and endpoints are etcd's", async (t) => {
    t.match((await ctl('member list')).out, `${id}, started, node-0, ${url}`);
    t.match((await ctl('member list -w json')).out, `"members":[{"ID":${decimal},`);
    t.match(JSON.parse((await ctl('member list -w json --hex')).out), {
      header: { cluster_id: clusterId.toString(16), member_id: id },
      members: [{ ID: id }],
    });
    t.match((await ctl('member list -w fields --hex')).out, `"ID" : ${id}\n"Name" : "node-0"\n`);
    t.match((await ctl('put a 1 -w fields')).out, `"MemberID" : ${decimal}\n`);
    const status = await ctl('endpoint --cluster status');
    const sizes = '[^,]+B, [^,]+B, \\d+%, [^,]+B';
    const rest = 'true, false, \\d+, \\d+, \\d+, , , false';
    t.match(status.out, RegExp(`^${url}, ${id}, ${ETCD_VERSION}, 3.6.0, ${sizes}, ${rest}\n$`));
    t.match((await ctl('endpoint status -w table')).out, /STORAGE VERSION.*DOWNGRADE ENABLED/);
    t.match((await ctl('endpoint status -w json')).out, '"storageVersion":"3.6.0"');
    t.match((await ctl('endpoint status -w fields')).out, '"DowngradeEnabled" : false\n');
    t.match((await ctl('endpoint hashkv')).out, /^[^,]+, \d+, 2\n$/);
    t.match((await ctl('endpoint status -w json')).out, `"leader":${decimal},`);
    t.equal((await ctl(`move-leader ${id}`)).out, `Leadership transferred from ${id} to ${id}\n`);
    t.match((await ctl('member list', V2)).out, RegExp(`^${id}: name=node-0 .* isLeader=true\n$`));
    t.match((await ctl('cluster-health', V2)).out, `member ${id} is healthy: got healthy result`);
  });

  await t.test("member add prints etcd's variables, and both IDs name a member", async (t) => {
    const { out } = await ctl(`member add m --learner --peer-urls ${peer}`);
    t.match(
      out,
      RegExp(`^Member +${idOf(1)} added as learner to cluster .{16}\n\nETCD_NAME="m"\n`),
    );
    const [, cluster = ''] = /^ETCD_INITIAL_CLUSTER="(.*)"$/m.exec(out) ?? [];
    t.strictSame(cluster.split(',').sort(), [`m=${peer}`, `node-0=${url}`]);
    t.match(out, `_PEER_URLS="${peer}"\nETCD_INITIAL_CLUSTER_STATE="existing"\n`);
    t.match(await run(`member change --remove ${idOf(1)}`), { out: /^Member 1 removed from/ });
    t.match(await run(`member remove ${idOf(1)}`), { exitCode: 1, err: /member not found/ });

    const added = `Added member named n with ID ${idOf(2)} to cluster\n\nETCD_NAME="n"\n`;
    t.match((await ctl(`member add n ${peer}`, V2)).out, added);
    t.match((await ctl('member list', V2)).out, `${idOf(2)}[unstarted]: peerURLs=${peer}\n`);
    t.notMatch((await ctl('member list')).out, /true\n/, 'a future voter is shown as a voter');
    t.match((await run('member list')).out, /true\n$/, "but not by kvorum's own command");
    const second = await ctl('member add o --peer-urls http://127.0.0.1:9');
    t.match(second, { exitCode: 1, err: /not enough started members/ }, 'and counts as one');
    const removed = await ctl(`member remove ${idOf(2)}`, V2);
    t.equal(removed.out, `Removed member ${idOf(2)} from cluster\n`);
  });

  await t.test("snapshot save writes etcd's format", async (t) => {
    const file = join(t.testdir(), 'backup.db');
    t.match(await ctl(`snapshot save ${file}`), { exitCode: 0 });
    t.equal((await readFile(file)).readUInt32LE(16), 0xed0c_daed);
  });

  await t.test('--cluster skips an endpoint that is not a member', async (t) => {
    const endpoints = `--endpoints ${endpoint},127.0.0.1:${deadPort}`;
    const health = await run(`endpoint health --cluster ${endpoints}`);
    t.match(health, { exitCode: 0, out: RegExp(`^${endpoint} is healthy.*\n$`) });
  });

  await t.test('a denied read is healthy, and missing credentials are named', async (t) => {
    await addUser(await enableAuth(t, [endpoint]), 'app');
    t.match(await run(`endpoint health --user app:${PASSWORD}`), { exitCode: 0 });
    t.match(await ctl(`endpoint health --cluster --user app:${PASSWORD}`), { exitCode: 0 });
    t.match(await run('status'), { exitCode: 1, out: /^$/, err: /^Error: .*user name is empty/ });
  });
});

t.test('an alarm makes an endpoint unhealthy', async (t) => {
  const { endpoint, member } = await LoneMember.start(t);
  const ctl = (line: string) =>
    runCommand(['etcdctl', '--endpoints', endpoint, ...line.split(' ')]);
  const body = { action: AlarmAction.Raise, nodeId: 0, kind: AlarmKind.NoSpace };
  member.writes.proposer.propose({ type: FrameType.AlarmSet, body });
  await ctl('put a 1'); // applied after the alarm
  t.match(await ctl('endpoint health'), { exitCode: 1, err: /Active Alarm\(s\): NOSPACE/ });
  const id = memberIdOf(member.options.clusterId, 0);
  t.equal((await ctl('alarm disarm')).out, `memberID:${id} alarm:NOSPACE \n`);
});
