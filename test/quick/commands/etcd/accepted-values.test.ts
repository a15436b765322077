/** `kvorum etcd` starts with the values that etcd starts with, and gives them etcd's meaning. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { withDefaultHost, withResolvedPeerUrls } from '../../../../src/commands/etcd/own-urls.ts';
import { openServerLog } from '../../../../src/server/log/log.ts';
import { configOf } from '../../../support/commands/etcd/config-of.ts';

const HOUR_MS = 3_600_000;

const flagsOf = (flags: Record<string, string>) => new Map(Object.entries(flags));

t.test('zero or empty text selects the default where it does in etcd', async (t) => {
  const expected = await configOf([]);
  for (const flag of [
    ...['snapshot-count=0', 'max-concurrent-streams=0', 'auth-token-ttl=0', 'max-txn-ops=0'],
    ...['watch-progress-notify-interval=0s', 'experimental-warning-apply-duration=0'],
    ...['raft-read-timeout=0', 'auto-compaction-retention=', 'initial-cluster-state='],
    ...[
      'log-level=',
      'log-level=INFO',
      'log-outputs=systemd/journal',
      'feature-gates=AllBeta=true',
    ],
  ]) {
    t.strictSame(await configOf([`--${flag}`]), expected, flag);
  }
});

t.test('a value outside the supported range is replaced, with a warning', async (t) => {
  for (const [flags, expected] of [
    ['--max-request-bytes=33554432', { limits: { requestBytesMax: 10_485_760 } }],
    ['--max-txn-ops=18446744073709551615', { limits: { txnOpsMax: 8_192 } }],
    ['--raft-read-timeout=100ms', { limits: { peerReadMs: 1_000 } }],
    ['--grpc-keepalive-interval=-1s', { limits: { pingAfterMs: 0 } }],
    ['--grpc-keepalive-interval=8760h', { limits: { pingAfterMs: 2 ** 31 - 1 } }],
    ['--experimental-watch-progress-notify-interval=10ms', { watchProgressMs: 100 }],
    ['--bcrypt-cost=1', { auth: { bcryptCost: 10 } }],
    [
      '--auto-compaction-retention=720h',
      { maintenance: { autoCompaction: { retentionMs: 720 * HOUR_MS } } },
    ],
    [
      '--auto-compaction-retention=5m --auto-compaction-mode=revision',
      { maintenance: { autoCompaction: { retention: 300e9 } } },
    ],
  ] as const) {
    const config = await configOf(flags.split(' '));
    t.match(config, { ...expected, warnings: [/ is read as /] }, flags);
  }
});

t.test('a setting without effect is accepted, with a warning', async (t) => {
  for (const flag of [
    ...['discovery-fallback=proxy', 'discovery-proxy=http://x', 'next-cluster-version-compatible'],
    ...['peer-election-timeout=1000', 'v', 'feature-gates=LeaseCheckpoint=true'],
  ]) {
    t.match((await configOf([`--${flag}`])).warnings, [/ is ignored: /], flag);
  }
});

t.test("integers have Go's syntax", async (t) => {
  for (const text of ['0x40', '0100', '0o100', '6_4', '+64']) {
    t.equal((await configOf([`--max-txn-ops=${text}`])).limits.txnOpsMax, 64, text);
  }
});

t.test('AllAlpha enables the alpha gates that are not set by name', async (t) => {
  const checkMs = async (gates: string) =>
    (await configOf([`--feature-gates=${gates}`])).maintenance.corruptCheckMs;
  t.equal(await checkMs('AllAlpha=true'), 60_000);
  t.equal(await checkMs('CompactHashCheck=false, AllAlpha=true'), HOUR_MS);
});

t.test('every log output receives every line', async (t) => {
  const paths = ['a.log', 'b.log'].map((name) => join(t.testdirName, name));
  t.testdir();
  const config = await configOf([`--log-outputs=${paths},${paths[0]}`]);
  openServerLog(0, config.log!).log.info('hello');
  for (const path of paths) t.match(readFileSync(path, 'utf8'), /^[^\n]*"hello"[^\n]*\n$/);
  const rotated = await configOf(['--log-outputs=stderr,a.log', '--enable-log-rotation']);
  t.match(rotated.log, { output: 'stderr', moreOutputs: [{ path: 'a.log', rotation: {} }] });
});

t.test('a member that listens on 0.0.0.0 advertises the default host', async (t) => {
  const complete = (flags: Record<string, string>) =>
    Object.fromEntries(withDefaultHost(flagsOf(flags), () => '10.0.0.1'));
  const peers = { 'listen-peer-urls': 'http://0.0.0.0:1' };
  t.match(complete(peers), { 'initial-advertise-peer-urls': 'http://10.0.0.1:1' });
  const listed = { ...peers, name: 'a', 'initial-cluster': 'a=http://localhost:2380' };
  t.strictSame(complete(listed), listed);
  const clients = (advertised: string) =>
    complete({ 'listen-client-urls': 'http://0.0.0.0:2', 'advertise-client-urls': advertised });
  t.match(clients('http://localhost:2379'), { 'advertise-client-urls': 'http://10.0.0.1:2' });
  t.match(clients('http://a:2'), { 'advertise-client-urls': 'http://a:2' });
});

t.test('a named member treats the default --initial-cluster as unset', async (t) => {
  const config = await configOf(['--name=a', '--initial-cluster=default=http://localhost:2380']);
  t.match(config.bootstrap, { kind: 'new', cluster: { nodes: [{ name: 'a' }] } });
});

t.test('a peer URL matches the initial cluster if both resolve to one address', async (t) => {
  const resolve = async (host: string) => [host === 'node-a' ? '10.0.0.1' : host];
  const advertised = async (url: string) => {
    const flags = {
      'initial-cluster': 'default=http://node-a:1',
      'initial-advertise-peer-urls': url,
    };
    return (await withResolvedPeerUrls(flagsOf(flags), resolve)).get('initial-advertise-peer-urls');
  };
  t.equal(await advertised('http://10.0.0.1:1'), 'http://node-a:1');
  for (const url of ['http://10.0.0.2:1', 'http://10.0.0.1:2', 'https://10.0.0.1:1']) {
    t.equal(await advertised(url), url);
  }
});

t.test('a part of a setting that has no effect warns, unless it has its default', async (t) => {
  const rotating = ['--log-outputs=etcd.log', '--enable-log-rotation'];
  const warningsOf = async (json) =>
    (await configOf([...rotating, `--log-rotation-config-json=${json}`])).warnings;
  t.strictSame(await warningsOf('{"maxsize": 1, "localtime": false, "compress": false}'), []);
  t.match(await warningsOf('{"maxage": 1, "Compress": true, "localtime": true, "maxfiles": 3}'), {
    length: 3,
    0: /^compress in --log-rotation-config-json is ignored: kvorum applies only maxsize/,
    1: /^localtime in/,
    2: /^maxfiles in/,
  });
  const gates = 'AllBeta=false,FastLeaseKeepAlive=true,NonBlockingDefrag=true';
  const { warnings } = await configOf([`--feature-gates=${gates}`]);
  t.match(warnings, { length: 1, 0: /gate TxnModeWriteWithSharedBuffer=false is ignored/ });
});
