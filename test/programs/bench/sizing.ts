/**
 * Soaks a size of docs/operate/sizing.md: three members, each in a cgroup with that memory limit,
 * with TLS, authentication and encrypted continuous backup. Every two minutes, all members send a
 * snapshot, defragment and hash at the same time. Fails if a member is killed or a request fails.
 * Needs root and etcdctl.
 *
 *   make sizing SIZING='--size=small --minutes=20'
 *
 * --flood adds 200 writers of 100 kB values, which a member must slow down to survive.
 */

import { execFile } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs, promisify } from 'node:util';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { Etcd3 } from 'etcd3';
import { Cleanup } from '../../support/chaos/cleanup.ts';
import { Child } from '../../support/child.ts';
import { freePorts } from '../../support/free-ports.ts';
import { createMemoryCgroup, removeCgroup } from '../../support/kube-node/cgroups.ts';
import { makeCertificates } from './certificates.ts';
import { anonBytes } from './proc.ts';

const MIB = 1024 * 1024;

/** Replaces the client's circuit breaker, so that every request reaches the member. */
const NO_RETRIES = { execute: async (call) => call({}) };

const SIZES = {
  edge: { keys: 2_000, rate: 20, watches: 200, memoryMib: 384 },
  small: { keys: 10_000, rate: 100, watches: 1_000, memoryMib: 512 },
};

const { values: options } = parseArgs({
  options: {
    binary: { type: 'string', default: 'target/kvorum' },
    size: { type: 'string', default: 'edge' },
    minutes: { type: 'string', default: '20' },
    'memory-mib': { type: 'string' },
    'maintenance-seconds': { type: 'string', default: '120' },
    flood: { type: 'boolean', default: false },
  },
});
const size = SIZES[options.size];
if (size === undefined) throw new Error(`--size must be one of ${Object.keys(SIZES).join(', ')}`);
const memoryMib = Number(options['memory-mib'] ?? size.memoryMib);

const cleanup = new Cleanup();
cleanup.guard();
const directory = fs.mkdtempSync(join(tmpdir(), 'kvorum-sizing-'));
cleanup.add(() => fs.rmSync(directory, { recursive: true, force: true, maxRetries: 10 }));
const { caFile, certFile, keyFile } = await makeCertificates(directory);
const ports = await freePorts(6);
const conf = [0, 1, 2].map((id) => `${id} 127.0.0.1 ${ports[id]} client=${ports[3 + id]}\n`);
fs.writeFileSync(join(directory, 'nodes.conf'), conf.join(''));
fs.writeFileSync(join(directory, 'password'), 'secret');
const flags = [
  ...[`--cert-file=${certFile}`, `--key-file=${keyFile}`, `--trusted-ca-file=${caFile}`],
  ...['--root-password-file=password', '--auto-compaction-retention=10m', '--gateway-threads=1'],
  ...['--backup-target=backups', '--backup-snapshot-interval=5m'],
  `--backup-recipients=${await identityToRecipient(await generateIdentity())}`,
];

/** Starts a member in a cgroup of its own, without swap. */
function startMember(id) {
  const { groups, enter } = createMemoryCgroup(`kvorum-sizing-${process.pid}-${id}`, memoryMib);
  const serve = ['serve', `--id=${id}`, '--conf=nodes.conf', `--data-dir=node-${id}`, ...flags];
  const child = new Child([...enter, resolve(options.binary), ...serve], { cwd: directory });
  cleanup.add(() => child.kill('SIGKILL'));
  const client = new Etcd3({
    hosts: `https://localhost:${ports[3 + id]}`,
    faultHandling: { global: NO_RETRIES, host: () => NO_RETRIES },
    credentials: { rootCertificate: fs.readFileSync(caFile) },
    auth: { username: 'root', password: 'secret' },
  });
  return { id, child, client, groups, peakMib: 0 };
}

const members = [0, 1, 2].map(startMember);
const counts = { requests: 0, flood: 0, maintenance: 0, failures: 0 };
const count = (name, promise) =>
  promise.then(
    () => (counts[name] += 1),
    (cause) => {
      counts.failures += 1;
      if (counts.failures <= 5) console.log(`${name}: ${cause.message}`);
    },
  );
const keyOf = (number) => `/registry/objects/${String(number % size.keys).padStart(25, '0')}`;
const anyClient = (number) => members[number % 3].client;
const random = (bytes) => Buffer.from(crypto.getRandomValues(new Uint8Array(bytes)));
let isOver = false;

async function keepLoad() {
  const beganMs = performance.now();
  for (let number = 0; !isOver; number += 1) {
    await sleep(Math.max(0, beganMs + (number * 1_000) / size.rate - performance.now()));
    count('requests', anyClient(number).put(keyOf(number)).value(random(2_000)).exec());
    count(
      'requests',
      anyClient(number)
        .get(keyOf(7 * number))
        .exec(),
    );
  }
}

function etcdctl(id, line) {
  const access = [`--endpoints=https://localhost:${ports[3 + id]}`, `--cacert=${caFile}`];
  const args = [...access, '--user=root:secret', '--command-timeout=5m', '--dial-timeout=1m'];
  return promisify(execFile)('etcdctl', [...args, ...line.split(' ')], { cwd: directory });
}

async function keepMaintaining() {
  for (;;) {
    await sleep(1_000 * Number(options['maintenance-seconds']));
    const tasks = members.flatMap(({ id }) =>
      [`snapshot save snapshot-${id}`, 'defrag', 'endpoint hashkv'].map((line) =>
        etcdctl(id, line),
      ),
    );
    await Promise.all(tasks.map((task) => count('maintenance', task)));
  }
}

async function keepFlooding(writer) {
  const value = Buffer.concat([random(50_000), random(50_000)]);
  while (!isOver)
    await count('flood', anyClient(writer).put(`/flood/${writer}`).value(value).exec());
}

async function soak() {
  await Promise.any(members.map(({ child }) => child.printed('authentication enabled')));
  await Promise.all(members.map(({ child }) => child.printed('gateway started')));
  for (let first = 0; first < size.keys; first += 20) {
    const put = (_, offset) =>
      anyClient(offset)
        .put(keyOf(first + offset))
        .value(random(2_000));
    await Promise.all(Array.from({ length: 20 }, put));
  }
  for (const { client } of members) {
    for (let number = 0; number < size.watches; number += 1) {
      await client.watch().key(keyOf(number)).create();
    }
  }
  keepLoad();
  keepMaintaining();
  for (let writer = 0; options.flood && writer < 200; writer += 1) keepFlooding(writer);
  await sleep(60_000 * Number(options.minutes));
}

const sampler = setInterval(() => {
  for (const member of members) {
    try {
      member.peakMib = Math.max(member.peakMib, Math.round(anonBytes([member.child.pid]) / MIB));
    } catch {
      // The member has ended, which is reported below.
    }
  }
}, 100);
const ended = members.map(async ({ id, child }) => {
  const { code, signal } = await child.closed;
  return `member ${id} ended with ${code ?? signal}\n${child.allOutput.slice(-1_000)}`;
});
const failure = await Promise.race([soak().catch(String), ...ended]);
isOver = true;
clearInterval(sampler);
const backupErrors = members.filter(({ child }) => child.output.includes('backup target failed'));
const peaks = members.map(({ peakMib }) => peakMib).join(', ');
console.log(`${options.size}, limit ${memoryMib} MiB: peak anonymous memory ${peaks} MiB`, counts);
// The requests that are still in flight fail with the members.
const isIncomplete = !options.flood && (counts.failures > 0 || backupErrors.length > 0);
for (const { child, groups } of members) {
  await child.stop('SIGKILL');
  for (const path of groups) await removeCgroup(path);
}
const verdict = failure ?? (isIncomplete ? 'requests or backups failed' : undefined);
console.log(verdict ?? 'passed');
process.exit(verdict === undefined ? 0 : 1);
