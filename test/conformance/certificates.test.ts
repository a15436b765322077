/** etcd and etcdctl accept certificates from `kvorum cert`. Needs an installed etcd. */

import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import t, { type Test } from 'tap';
import { runCommand } from '../commands/fake-terminal.ts';
import { freePorts } from '../free-ports.ts';
import { needs } from '../requirements.ts';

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
    const child = spawn(
      'etcd',
      [
        ...['--name', name, '--data-dir', join(directory, name), '--logger', 'zap'],
        ...['--listen-client-urls', client, '--advertise-client-urls', client],
        ...['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer],
        ...['--initial-cluster', cluster],
        ...[...tlsFlags(certs, name, ''), ...tlsFlags(certs, name, 'peer-')],
      ],
      { stdio: ['ignore', 'ignore', 'pipe'] },
    );
    t.teardown(() => end(child));
    const lines: string[] = [];
    for await (const line of createInterface({ input: child.stderr })) {
      lines.push(line);
      if (line.includes('serving client traffic securely')) {
        child.stderr.resume();
        return client;
      }
    }
    throw new Error(`etcd ended: ${lines.slice(-5).join('\n')}`);
  });
  return Promise.all(started);
}

async function end(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null) return;
  const ended = once(child, 'exit');
  child.kill('SIGKILL');
  await ended;
}

t.test('etcd and etcdctl use the certificates for mTLS', needs('etcd', 'etcdctl'), async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'kvorum-certificates-'));
  t.teardown(() => rm(directory, { recursive: true, force: true }));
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
