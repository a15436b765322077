/** etcd and etcdctl accept certificates from `kvorum cert`. Needs an installed etcd. */

import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { Child } from '../../support/child.ts';
import { runCommand } from '../../support/commands/fake-terminal.ts';
import { urlFlags } from '../../support/conformance/servers.ts';
import { freePorts } from '../../support/free-ports.ts';
import { needs } from '../../support/requirements.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const MEMBERS = ['m1', 'm2'];

/** Returns the flags with which a member requires certificates from clients or from peers. */
function tlsFlags(certs: string, name: string, prefix: '' | 'peer-'): string[] {
  return [
    `--${prefix}cert-file=${join(certs, `${name}.crt`)}`,
    `--${prefix}key-file=${join(certs, `${name}.key`)}`,
    `--${prefix}trusted-ca-file=${join(certs, 'ca.crt')}`,
    `--${prefix}client-cert-auth`,
  ];
}

/** Starts a TLS-only cluster, and returns its endpoints once both members are serving. */
async function startSecured(t: Test, directory: string, certs: string): Promise<string[]> {
  const ports = await freePorts(2 * MEMBERS.length);
  const url = (slot: number): string => `https://127.0.0.1:${ports[slot]}`;
  const cluster = MEMBERS.map((name, slot) => `${name}=${url(slot + MEMBERS.length)}`).join(',');
  const started = MEMBERS.map(async (name, slot) => {
    const [client, peer] = [url(slot), url(slot + MEMBERS.length)];
    const child = new Child([
      ...['etcd', '--name', name, '--data-dir', join(directory, name), '--logger', 'zap'],
      ...[...urlFlags(client, peer), '--initial-cluster', cluster],
      ...[...tlsFlags(certs, name, ''), ...tlsFlags(certs, name, 'peer-')],
    ]);
    await child.endWith(t).printed('serving client traffic securely');
    return client;
  });
  return Promise.all(started);
}

t.test('etcd and etcdctl use the certificates for mTLS', needs('etcd', 'etcdctl'), async (t) => {
  const directory = temporaryDirectory(t);
  const certs = join(directory, 'certs');
  const people = [...MEMBERS.map((name) => ['--server', name]), ['--client', 'alice']];
  for (const words of [['init'], ...people.map((person) => ['issue', ...person])]) {
    t.equal((await runCommand(['cert', ...words, '--dir', certs])).exitCode, 0);
  }
  const endpoints = await startSecured(t, directory, certs);
  const etcdctl = (...words: readonly string[]) =>
    spawnSync(
      'etcdctl',
      [`--endpoints=${endpoints}`, '--cacert', join(certs, 'ca.crt'), ...words],
      {
        env: { ...process.env, ETCDCTL_API: '3' },
        encoding: 'utf8',
      },
    );
  const alice = ['--cert', join(certs, 'alice.crt'), '--key', join(certs, 'alice.key')];
  t.match(etcdctl(...alice, 'put', 'a', '10'), { stdout: 'OK\n', status: 0 });
  t.match(etcdctl(...alice, 'get', 'a'), { stdout: 'a\n10\n' });
  t.match(etcdctl('get', 'a'), { stdout: '', stderr: /certificate|deadline/, status: 1 });
});
