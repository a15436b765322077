/** etcdctl's maintenance commands: a full store, its alarm, hashes and defragmentation. */

import t, { type Test } from 'tap';
import type { Outcome } from '../../support/child.ts';
import { etcdctl } from '../../support/conformance/etcdctl.ts';
import { startEtcd, startGateways } from '../../support/conformance/servers.ts';
import { needs } from '../../support/requirements.ts';
import { until } from '../../support/wait.ts';

t.setTimeout(240_000);

const QUOTA_BYTES = 1_000_000;
const LARGE = 'v'.repeat(600_000);

/** The commands to run in order, each with its stdin. */
const SESSION: readonly (readonly [args: string, input?: string])[] = [
  ['put a 1'],
  ['alarm list'],
  ['alarm list -w json'],
  ['alarm disarm'],
  ['alarm list -w table'],
  ['alarm list too many'],
  ['endpoint hashkv --rev=99'],
  ['put a 2'],
  ['compaction 2'],
  ['endpoint hashkv --rev=1'],
  // etcd 3.4 rejects --rev=2, the compaction revision. Later releases and kvorum accept it.
  ['endpoint hashkv --rev=x'],
  ['endpoint hashkv'],
  ['endpoint hashkv --rev=3'],
  ['endpoint hashkv -w table'],
  ['defrag'],
];

/** Commands whose output is compared on a full store. */
const FULL: readonly string[] = [
  'put a b',
  'lease grant 10',
  'alarm list',
  'alarm list -w json',
  'get a',
  'del a',
  'txn',
  'alarm disarm',
];

/** Returns an outcome without its server-specific IDs, hashes and addresses. */
function comparable({ code, output, errorOutput }: Outcome): object {
  const neutral = (text: string): string =>
    text
      .replace(/127\.0\.0\.1:\d+/g, 'endpoint')
      .replace(/memberID(":|:)\d+/g, 'memberID$1n')
      .replace(/(endpoint(, | \| +))\d+/g, '$1hash')
      .replace(/^[|+].*HASH.*$|^\+-.*$/gm, 'rule')
      .replace(/"header":\{[^}]*\},?/, '');
  const errors = errorOutput.split('\n').filter((line) => !line.startsWith('{'));
  return { code, output: neutral(output), errors: errors.map(neutral) };
}

async function compare(t: Test): Promise<void> {
  const flag = `--quota-bytes=${QUOTA_BYTES}`;
  const [etcd, { clientEndpoints }] = await Promise.all([
    startEtcd(t, [`--quota-backend-bytes=${QUOTA_BYTES}`]),
    startGateways(t, 1, [flag]),
  ]);
  const endpoints = [clientEndpoints[0] ?? '', etcd];
  const both = (args: readonly string[], input?: string): Promise<Outcome[]> =>
    Promise.all(endpoints.map((endpoint) => etcdctl(endpoint, args, input)));

  for (const [command, input] of SESSION) {
    const [ours, theirs] = await both(command.split(' '), input);
    t.strictSame(comparable(ours!), comparable(theirs!), command);
  }
  // Two such values exceed the quota of either server. kvorum notices slightly later.
  for (const endpoint of endpoints) {
    const put = () => etcdctl(endpoint, ['put', 'large'], LARGE);
    const { errorOutput } = await until(() => put().then((each) => each.code !== 0 && each));
    t.match(errorOutput, 'Error: etcdserver: mvcc: database space exceeded\n');
  }
  const deletion = 'ver("a") > "7"\n\nput a 1\n\n\n';
  for (const command of FULL) {
    const [ours, theirs] = await both(command.split(' '), command === 'txn' ? deletion : undefined);
    t.strictSame(comparable(ours!), comparable(theirs!), command);
  }
  const [status] = await both(['endpoint', 'status']);
  // The deletion may have freed enough space, or the alarm is raised again.
  t.match(status!.output, /, (memberID:\d+ alarm:NOSPACE )?\n$/);
}

t.test('maintenance commands print the same as against etcd', needs('etcd', 'etcdctl'), compare);
