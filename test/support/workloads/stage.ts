/** One member of etcd or kvorum in a memory cgroup, with real clients on links of a given speed. */

import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Etcd3 } from 'etcd3';
import { Child } from '../child.ts';
import { freePorts } from '../free-ports.ts';
import { createMemoryCgroup, removeCgroup } from '../kube-node/cgroups.ts';
import { nextPoll } from '../wait.ts';

/** Replaces the client's circuit breaker and retries, so that every error shows. */
const NO_RETRIES = { execute: async (call) => call({}) };

/** Starts a member, which ends with the test. @param server the command that takes etcd's flags */
export async function startStage(t, server, memoryMib) {
  const [port, peerPort] = await freePorts(2);
  const [url, peerUrl] = [port, peerPort].map((each) => `http://127.0.0.1:${each}`);
  const directory = mkdtempSync(join(tmpdir(), 'kvorum-workload-'));
  const { groups, enter } = createMemoryCgroup(`kvorum-workload-${port}`, memoryMib);
  const member = new Child([
    ...[...enter, ...server, `--data-dir=${directory}/data`, '--unsafe-no-fsync'],
    ...[`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`],
    ...[`--listen-peer-urls=${peerUrl}`, `--initial-advertise-peer-urls=${peerUrl}`],
    `--initial-cluster=default=${peerUrl}`,
  ]);
  const ended = new AbortController();
  const onEnd = (close) => (ended.signal.aborted ? close() : closers.push(close));
  const closers = [];
  t.teardown(async () => {
    ended.abort();
    for (const close of closers) close();
    await member.stop('SIGKILL');
    for (const group of groups) await removeCgroup(group);
    rmSync(directory, { recursive: true, force: true });
  });
  await member.until(async () => (await fetch(`${url}/health`).catch(() => undefined))?.ok, {
    pause: nextPoll,
  });

  const links = [];
  const stage = {
    t,
    member,
    endpoint: `127.0.0.1:${port}`,
    reconnections: () => links.reduce((sum, { dials }) => sum + Math.max(0, dials - 1), 0),
    /** Opens a link for one connection. Its `rate`, in bytes per second, may be changed. */
    link: async (rate = Number.POSITIVE_INFINITY) => {
      links.push(await openLink(port, rate, onEnd));
      return links.at(-1);
    },
    /** Returns a client of the package etcd3. */
    client: ({ endpoint }) => {
      const client = new Etcd3({
        hosts: endpoint,
        faultHandling: { global: NO_RETRIES, host: () => NO_RETRIES },
        grpcOptions: { 'grpc.max_receive_message_length': -1 },
      });
      onEnd(() => client.close());
      return client;
    },
    /** Runs etcd's own etcdctl, and returns the SHA-1 of its output. */
    etcdctl: async ({ endpoint }, line, input = '') => {
      const flags = [`--endpoints=${endpoint}`, '--command-timeout=5m', '--dial-timeout=1m'];
      const patience = ['--keepalive-time=5m', '--keepalive-timeout=5m'];
      const child = spawn('etcdctl', [...flags, ...patience, ...line.split(' ')]);
      onEnd(() => child.kill('SIGKILL'));
      const hash = createHash('sha1');
      let errors = '';
      child.stdin.on('error', () => {}).end(input);
      child.stdout.on('data', (chunk) => hash.update(chunk));
      child.stderr.on('data', (chunk) => {
        errors += chunk;
      });
      const [code] = await once(child, 'close');
      if (code !== 0 || errors !== '') throw new Error(`${line}: ${errors.slice(-300)}`);
      return hash.digest('hex');
    },
  };
  return stage;
}

async function openLink(port, rate, onEnd) {
  const link = { rate, dials: 0, receivedBytes: 0, endpoint: '' };
  const server = createServer({ noDelay: true }, (near) => {
    link.dials += 1;
    const far = connect({ host: '127.0.0.1', port, noDelay: true });
    onEnd(() => far.destroy());
    near.on('error', () => {}).on('close', () => far.destroy());
    far.on('error', () => {}).on('close', () => near.end());
    near.pipe(far);
    far.on('data', (chunk) => {
      link.receivedBytes += chunk.length;
      near.write(chunk);
      if (link.rate === Number.POSITIVE_INFINITY) return;
      far.pause();
      setTimeout(() => far.resume(), (1_000 * chunk.length) / link.rate).unref();
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  link.endpoint = `127.0.0.1:${server.address().port}`;
  // A workload may outlive its killed member, and a server closes only once it listens.
  onEnd(() => server.close());
  return link;
}
