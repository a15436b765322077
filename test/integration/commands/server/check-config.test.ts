/** `--check-config` agrees with a real start, and has no side effects. */

import { existsSync, readdirSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import t from 'tap';
import { Child } from '../../../support/child.ts';
import { runCommand } from '../../../support/commands/fake-terminal.ts';
import { freePorts, listenOnLoopback } from '../../../support/free-ports.ts';
import { COMMAND } from '../../../support/program.ts';
import { createPeerAuthority } from '../../../support/tls/issued-peers.ts';

const VALID = { exitCode: 0, out: 'The configuration is valid\n', err: '' };

const [peer, client, other] = await freePorts(3);
const dir = t.testdir({
  empty: '',
  'typo.yaml': 'quota-byte: 1GiB\n',
  'etcd.yaml': `data-dir: ${join(t.testdirName, 'data')}\n`,
  'nodes.conf': `0 127.0.0.1 ${peer}\n`,
  'bad.conf': '0 127.0.0.1\n',
  foreign: { identity: 'format 1\ncluster 0000000000000001\nnode 7\n' },
  newer: { identity: 'format 99\n' },
});
const issue = await createPeerAuthority(dir);
const own = await issue('own', ['127.0.0.1']);
const unrelated = await issue('other', ['127.0.0.1']);

const SERVE = `serve --data-dir @data --listen 127.0.0.1:${peer} --client-port ${client}`;
const TLS =
  `--cert-file ${own.certFile} --key-file ${own.keyFile} ` +
  `--trusted-ca-file ${own.trustedCaFile}`;
const LISTED = 'serve --data-dir @data --id 0 --conf @nodes.conf';
const JOIN = `${SERVE} --join 127.0.0.1:${other}`;

function etcd(scheme = 'http'): string {
  const [peerUrl, clientUrl] = [peer, client].map((port) => `${scheme}://127.0.0.1:${port}`);
  return (
    `etcd --data-dir @data --listen-peer-urls ${peerUrl} ` +
    `--initial-advertise-peer-urls ${peerUrl} ` +
    `--listen-client-urls ${clientUrl} --advertise-client-urls ${clientUrl}`
  );
}

/** Splits a command line. `@` stands for the test's directory. */
function argsOf(line: string): string[] {
  return line.split(' ').map((word) => word.replace('@', `${dir}/`));
}

const REJECTED: readonly (readonly [string, RegExp, Record<string, string>?])[] = [
  [`${LISTED} --quota-bytes lots`, /--quota-bytes "lots"/],
  [LISTED, /KVORUM_READS "fast"/, { KVORUM_READS: 'fast' }],
  [`${LISTED} --config @typo.yaml`, /typo.yaml:1/],
  [`${LISTED} --conf @bad.conf`, /bad.conf/],
  [`${LISTED} --id 4`, /nodes.conf/],
  [`${LISTED} --heartbeat-interval 900 --election-timeout 1000`, /below 5 heartbeats/],
  [`${LISTED} --accept-data-loss`, /requires --force-new-cluster/],
  [`${LISTED} --root-password-file @empty`, /root password file/],
  [`${LISTED} --auth-token jwt,priv-key=@missing,sign-method=RS256`, /missing/],
  [`${LISTED} --backup-interval 1s`, /without --backup-target/],
  [`${LISTED} --backup-target @backups --backup-recipients nobody`, /age/],
  [`${LISTED} --data-dir @empty`, /data directory cannot be used/],
  [`${LISTED} --data-dir @foreign`, /belongs to/],
  [`${LISTED} --data-dir @newer`, /format 99/],
  [`${LISTED} --listen-dns 127.0.0.1:${peer}`, /for peers .* and for DNS/],
  [`${JOIN} --client-port ${peer}`, /for peers .* and for clients/],
  [`${JOIN} --listen-metrics-urls http://127.0.0.1:${client}`, /for clients .* and for metrics/],
  [`${JOIN} --log-file @missing/log`, /cannot open the log file .*ENOENT/],
  [`${JOIN} --audit-log @foreign`, /audit log \(EISDIR/],
  [`${JOIN} --audit-log @empty/log`, /audit log \(ENOTDIR/],
  [`${JOIN} ${TLS} --cert-file @missing`, /--cert-file/],
  [`${JOIN} ${TLS} --key-file ${unrelated.keyFile}`, /--key-file/],
  [`${JOIN} ${TLS} --peer-trusted-ca-file @empty`, /--peer-trusted-ca-file/],
  [`${JOIN} ${TLS} --crl-file @typo.yaml`, /--crl-file/],
  [`${etcd()} --no-such-flag`, /not defined/],
  [etcd(), /ETCD_MAX_TXN_OPS/, { ETCD_MAX_TXN_OPS: 'many' }],
  [`${etcd()} --initial-cluster other=http://127.0.0.1:${other}`, /default/],
  [`${etcd()} --initial-cluster default=http://127.0.0.2:${peer}`, /--initial-cluster/],
  [`${etcd()} --log-outputs stderr,@missing/log`, /cannot open the log file/],
  [`${etcd('https')} --auto-tls --peer-auto-tls --trusted-ca-file @empty`, /--trusted-ca-file/],
  [`${etcd('https')} --auto-tls --peer-auto-tls --cipher-suites NONE`, /NONE/],
  ['etcd gateway start --retry-delay soon', /retry-delay/],
  ['dev --data-dir @data --conf @bad.conf', /bad.conf/],
  ['dev --data-dir @data --tls --cert-file @empty', /creates its own certificates/],
];

t.test('the check and the start reject a setting with the same error and exit code', async (t) => {
  for (const [line, message, environment = {}] of REJECTED) {
    const checked = await runCommand(argsOf(`${line} --check-config`), { environment });
    if (!t.match(checked.err, message, line) || !t.not(checked.exitCode, 0)) continue;
    t.same(await runCommand(argsOf(line), { environment }), checked);
  }
  t.notOk(existsSync(join(dir, 'data')), 'a rejected start creates no data directory');
});

t.test('the check creates no file and contacts no host', async (t) => {
  const server = createServer(() => t.fail('the check has connected'));
  await listenOnLoopback(t, server, other);
  const before = readdirSync(dir, { recursive: true });
  for (const line of [
    `${JOIN} ${TLS} --log-file @log --audit-log @data/audit --backup-target @backups`,
    `${SERVE} --discovery http://127.0.0.1:${other}/token`,
    `${SERVE} --replicas 3 --listen kv-0.localhost:${peer}`,
    `${etcd('https')} --auto-tls --peer-auto-tls`,
    'etcd --config-file @etcd.yaml',
    `etcd gateway start --listen-addr 127.0.0.1:${other}`,
    'dev --data-dir @data --conf @nodes.conf --tls --client-cert-auth',
  ]) {
    t.same(await runCommand(argsOf(`${line} --check-config`)), VALID, line);
  }
  t.same(readdirSync(dir, { recursive: true }), before);
});

t.test('the check rejects an unknown variable', async (t) => {
  const environment = { KVORUM_CHECK_CONFIG: 'true' };
  t.match(await runCommand(argsOf(`${LISTED} --check-config`), { environment }), {
    exitCode: 1,
    out: /^$/,
    err: /^Error: unknown environment variable KVORUM_CHECK_CONFIG/,
  });
});

t.test('the check prints warnings on stderr and succeeds', async (t) => {
  const named = `${etcd()} --initial-cluster default=http://localhost:${peer} --check-config`;
  t.match(await runCommand(argsOf(named)), { ...VALID, err: /localhost was not resolved/ });
  const joined = `${JOIN} --backup-target @backups --backup-auto-restore --check-config`;
  t.match(await runCommand(argsOf(joined)), { ...VALID, err: /auto-restore has no effect/ });
});

t.test('settings that pass the check start a server, and pass again beside it', async (t) => {
  const args = argsOf(`${LISTED} ${TLS} --audit-log @data/audit`);
  t.same(await runCommand([...args, '--check-config']), VALID);
  const server = new Child([...COMMAND, ...args]).endWith(t);
  await server.printed('node started');
  t.same(await runCommand([...args, '--check-config']), VALID);
  t.same(await server.stop('SIGTERM'), { code: 0, signal: null });
});
