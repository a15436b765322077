import t from 'tap';
import { ErrorCode } from '../../include/rpc.ts';
import { runCommand, startCluster } from '../support/cluster/processes.ts';
import { nextPoll, until } from '../support/wait.ts';

t.setTimeout(290_000);

const NO_SPACE = 'memberID:0 alarm:NOSPACE \n';

t.test('a NOSPACE alarm is listed, shown in the status, and ends once there is room', async (t) => {
  const cluster = await startCluster(t, { size: 1, flags: ['--quota-bytes=1000000'] });
  const run = (...args: readonly string[]) =>
    runCommand(['--endpoints', cluster.endpoints[0] ?? '', ...args]);
  const client = cluster.client();
  t.equal((await run('alarm', 'list')).output, '');

  const value = Buffer.alloc(100_000, 'v');
  const fill = async (): Promise<void> => {
    for (;;) await client.put('k', value);
  };
  await t.rejects(fill(), { code: ErrorCode.NoSpace });
  t.equal((await run('alarm', 'list')).output, NO_SPACE);
  const refused = await run('put', 'a', 'b');
  t.match(refused.errorOutput, /^Error: etcdserver: mvcc: database space exceeded: .*`kvorum \w+/);
  t.equal(refused.code, 1);
  const status = await run('endpoint', 'status');
  t.match(status.output, /memberID:0 alarm:NOSPACE \n$/);
  t.match((await run('endpoint', 'status', '-w', 'table')).output, ' 1.0 MB |');

  const { revision } = await client.delete('k');
  await run('compaction', String(revision), '--physical');
  await until(async () => (await run('alarm', 'list')).output === '', { pause: nextPoll });
  t.equal((await run('put', 'a', 'b')).output, 'OK\n');
  t.equal((await run('alarm', 'disarm')).output, '');

  const extra = await run('alarm', 'list', 'all');
  t.equal(extra.errorOutput, 'Error: alarm list command accepts no arguments\n');
  t.equal(extra.code, 128);
  const unknown = await run('alarm', 'raise');
  const help = "Run 'kvorum alarm --help' for usage.\n";
  t.equal(unknown.errorOutput, `Error: unknown command "raise" for "kvorum alarm"\n${help}`);
});

const quotas = [
  ['x', 'expected bytes, at most 549755813888'],
  ['1e9', 'expected bytes, at most 549755813888'],
  ['549755813889', 'expected bytes, at most 549755813888'],
] as const;
for (const [given, text] of quotas) {
  t.test(`a quota of ${given} is rejected`, async (t) => {
    const serve = await runCommand(['serve', '--id', '0', '--quota-bytes', given]);
    t.equal(serve.errorOutput, `Error: --quota-bytes "${given}": ${text}\n`);
    t.equal(serve.code, 1);
  });
}
