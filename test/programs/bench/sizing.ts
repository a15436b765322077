/**
 * Soaks a size of docs/operate/sizing.md: the deployed cluster, with each member in a cgroup of
 * that memory. Its load goes to the followers. Fails if a member is killed, a request fails or an
 * acknowledged write is lost. Needs root and etcdctl.
 *
 *   make sizing SIZING='--size=small --minutes=20'
 *   make sizing SIZING='--size=large --keys=2000000 --minutes=30'
 *
 * Edge and small: every two minutes, all members send a snapshot, defragment and hash at the same
 * time.
 *
 * Large: the stores are written offline, and the members take that maintenance in turn. After the
 * first backup and the first maintenance, the leader is killed and loses its disk. The load lasts
 * for --minutes, but at least until that member has rejoined. Then all members lose their disks,
 * and are restored from the backup. Requests may fail only during the failover. Backups may be late
 * only for a cluster's first snapshot.
 *
 * --flood adds 200 writers of 100 kB values, which a member must slow down to survive.
 */

import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Cleanup } from '../../support/chaos/cleanup.ts';
import { Child } from '../../support/child.ts';
import { Deployment, dataDirIn } from '../../support/cluster/deployed.ts';
import { createMemoryGroup } from '../../support/cluster/memory-group.ts';
import { freePorts } from '../../support/free-ports.ts';
import { progress } from './bench.ts';
import { writeDirectories } from './bulk-fill.ts';
import { countOf, createClient, pagesOf } from './grpc-client.ts';
import {
  beginWrite,
  checkKey,
  createLedger,
  OBJECTS_PREFIX,
  objectKey,
  objectValue,
} from './ledger.ts';
import { readCount } from './options.ts';
import { anonBytes } from './proc.ts';
import { checkFreeSpace, evictFromCache } from './store-files.ts';

const MIB = 1024 * 1024;

const SIZES = {
  edge: { keys: 2_000, rate: 20, watches: 200, memoryMib: 384, minutes: 20 },
  small: { keys: 10_000, rate: 100, watches: 1_000, memoryMib: 512, minutes: 20 },
  // The fill, the restore and the checks take about as long again.
  large: { keys: 1_000_000, rate: 100, watches: 1_000, memoryMib: 2_048, minutes: 10 },
};

/** Three stores, a copy of one, a snapshot file and four backups. */
const LARGE_DISK_BYTES_PER_KEY = 32_000;

/** Three WALs and reserves. */
const LARGE_DISK_BYTES_FIXED = 6e9;

/** A prime. Steps of this many keys spread the load of the large size over its whole store. */
const LARGE_STRIDE = 7_919;

/** Requests may fail if they are sent within this time after the leader was killed. */
const FAILOVER_MS = 10_000;

/** Time allowed for a request, and for an operation that reads a whole store. */
const REQUEST_MS_MAX = 300_000;
const PASS_MS_MAX = 3_600_000;

/** Keys per request of a check. A transaction may have 128 operations. */
const CHECKED_PER_TXN = 100;
const CHECKED_PER_PAGE = 2_000;

const { values: options } = parseArgs({
  options: {
    binary: { type: 'string', default: 'target/kvorum' },
    dir: { type: 'string', default: tmpdir() },
    size: { type: 'string', default: 'edge' },
    keys: { type: 'string' },
    minutes: { type: 'string' },
    'memory-mib': { type: 'string' },
    'maintenance-seconds': { type: 'string', default: '120' },
    flood: { type: 'boolean', default: false },
  },
});
const size = SIZES[options.size];
if (size === undefined) throw new Error(`--size must be one of ${Object.keys(SIZES).join(', ')}`);
const isLarge = size === SIZES.large;
const keyCount = readCount('keys', options.keys ?? size.keys);
const memoryMib = readCount('memory-mib', options['memory-mib'] ?? size.memoryMib);
const maintenanceMs = 1_000 * readCount('maintenance-seconds', options['maintenance-seconds']);
const loadMs = 60_000 * Number(options.minutes ?? size.minutes);
if (!(loadMs > 0)) throw new Error(`--minutes=${options.minutes}: a positive number is expected`);
const binary = resolve(options.binary);
if (isLarge) {
  checkFreeSpace(options.dir, LARGE_DISK_BYTES_FIXED + keyCount * LARGE_DISK_BYTES_PER_KEY);
}

const cleanup = new Cleanup();
cleanup.guard();
const directory = fs.mkdtempSync(resolve(options.dir, 'kvorum-sizing-'));
cleanup.add(() => fs.rmSync(directory, { recursive: true, force: true, maxRetries: 10 }));
const ports = await freePorts(6);
const deployment = await Deployment.create(
  directory,
  [0, 1, 2].map((id) => ({ address: '127.0.0.1', native: ports[id], client: ports[3 + id] })),
);
const flags = [
  '--gateway-threads=1',
  // The first compaction must fall within the load.
  `--auto-compaction-retention=${size.minutes / 2}m`,
  '--backup-snapshot-interval=5m',
];
const login = [...deployment.clientFlags('root'), '--dial-timeout=1m'];

/** Each member has a cgroup of its own, without swap. It has a client only while it serves. */
const members = [0, 1, 2].map((id) => ({
  id,
  url: `https://localhost:${ports[3 + id]}`,
  home: join(directory, `node-${id}`),
  enter: createMemoryGroup(`kvorum-sizing-${process.pid}-${id}`, memoryMib).enter,
  child: undefined,
  client: undefined,
  isLeader: false,
  peakMib: 0,
}));
/** Every server process so far. */
const servers: Child[] = [];
/** The log lines that report a backup as late because its timeline has no snapshot yet. */
const excusedErrors = new Set<string>();
const crash = Promise.withResolvers<string>();
const ledger = createLedger();
const counts = { requests: 0, flood: 0, maintenance: 0, failures: 0, failoverFailures: 0 };
const inFlight = new Set<Promise<unknown>>();
let leaderKilledMs = Number.NEGATIVE_INFINITY;
let isOver = false;

function spawn(command: string[]): Child {
  const child = new Child(command, { cwd: directory, timeoutMs: PASS_MS_MAX });
  void child.closed.then(cleanup.add(() => child.kill('SIGKILL')));
  return child;
}

async function run(command: string[]): Promise<void> {
  const { code, errorOutput } = await spawn(command).outcome();
  if (code !== 0) throw new Error(`${command.join(' ')}: ${errorOutput.slice(-1_000)}`);
}

async function timed(what: string, action: () => Promise<unknown>): Promise<void> {
  const beganMs = performance.now();
  await action();
  progress(`${what} took ${((performance.now() - beganMs) / 1_000).toFixed(1)} s`);
}

function spawnServer(member): void {
  const serve = deployment.serveArgs(member.id, member.home);
  const child = spawn([...member.enter, binary, ...serve, ...flags]);
  void child.closed.then(({ code, signal }) => {
    if (member.child !== child) return;
    const log = child.allOutput.slice(-1_000);
    crash.resolve(`member ${member.id} ended with ${code ?? signal}\n${log}`);
  });
  member.child = child;
  servers.push(child);
}

/** Waits until a member serves a linearizable read, and gives it a client. */
async function connect(member): Promise<void> {
  const { ca, cert, key } = deployment.pemsOf('app');
  const serves = async () => {
    const client = createClient(member.url, {
      credentials: { rootCertificate: ca, certChain: cert, privateKey: key },
      defaultCallOptions: ({ isStream }) =>
        isStream ? {} : { deadline: Date.now() + REQUEST_MS_MAX },
    });
    return await client.kv.range({ key: objectKey(0) }).then(
      () => client,
      () => client.close(),
    );
  };
  const pause = () => sleep(500);
  member.client = await member.child.until(serves, { what: 'a read', pause });
}

async function openWatches({ client }): Promise<void> {
  for (let number = 0; number < size.watches; number += 1) {
    await client
      .watch()
      .key(objectKey(number % keyCount))
      .create();
  }
}

/** Kills a member and removes its data. */
async function loseDisk(member): Promise<void> {
  const { child, client } = member;
  member.child = undefined;
  member.client = undefined;
  await child.stop('SIGKILL');
  client.close();
  await fs.promises.rm(member.home, { recursive: true });
}

/** Records which member leads, and returns it. */
async function findLeader() {
  for (const member of members) {
    const { header, leader } = await member.client.maintenance.status();
    member.isLeader = header.member_id === leader;
  }
  return members.find(({ isLeader }) => isLeader);
}

/** Returns the client of a member that was a follower at the last `findLeader`. */
function anyClient(number: number) {
  const serving = members.filter(({ client, isLeader }) => client !== undefined && !isLeader);
  return serving[number % serving.length].client;
}

async function count(name: string, promise: Promise<unknown>): Promise<void> {
  const sentMs = performance.now();
  inFlight.add(promise);
  try {
    await promise;
    counts[name] += 1;
  } catch (cause) {
    const kind = sentMs < leaderKilledMs + FAILOVER_MS ? 'failoverFailures' : 'failures';
    counts[kind] += 1;
    if (kind === 'failures' && counts.failures <= 5) progress(`${name}: ${cause.message}`);
  }
  inFlight.delete(promise);
}

async function put(client, keyNumber: number): Promise<void> {
  const { value, acknowledge } = beginWrite(ledger, keyNumber);
  const { header } = await client.kv.put({ key: objectKey(keyNumber), value });
  acknowledge(Number(header.revision));
}

async function keepLoad(): Promise<void> {
  const beganMs = performance.now();
  for (let number = 0; !isOver; number += 1) {
    const [client, place] = [anyClient(number), number * (isLarge ? LARGE_STRIDE : 1)];
    count('requests', put(client, place % keyCount));
    count('requests', client.kv.range({ key: objectKey((7 * place) % keyCount) }));
    await sleep(Math.max(0, beganMs + ((number + 1) * 1_000) / size.rate - performance.now()));
  }
}

async function keepFlooding(writer: number): Promise<void> {
  const value = randomBytes(100_000);
  while (!isOver)
    await count('flood', anyClient(writer).put(`/flood/${writer}`).value(value).exec());
}

/** Makes a member send a snapshot, defragment and hash at the same time. */
async function maintain({ id, url }): Promise<void> {
  const etcdctl = ['etcdctl', `--endpoints=${url}`, ...login];
  const timeout = `--command-timeout=${isLarge ? PASS_MS_MAX : REQUEST_MS_MAX}ms`;
  const tasks = [`snapshot save snapshot-${id}`, 'defrag', 'endpoint hashkv'].map((line) =>
    timed(`member ${id}: ${line}`, () => run([...etcdctl, timeout, ...line.split(' ')])),
  );
  await Promise.all(tasks.map((task) => count('maintenance', task)));
  await fs.promises.rm(join(directory, `snapshot-${id}`), { force: true });
}

/** Starts rounds of maintenance until `endMs`, and finishes the last one. */
async function keepMaintaining(endMs: number): Promise<void> {
  for (let round = 1; performance.now() + maintenanceMs < endMs; round += 1) {
    await sleep(maintenanceMs);
    await Promise.all((isLarge ? [members[round % members.length]] : members).map(maintain));
  }
  await sleep(Math.max(0, endMs - performance.now()));
}

function awaitBackup(): Promise<void> {
  const endpoints = `--endpoints=${members.map(({ id }) => `localhost:${ports[id]}`)}`;
  return run([binary, 'backup', 'wait', `--timeout=${PASS_MS_MAX}ms`, endpoints, ...login]);
}

function backupErrorsOf(children: readonly Child[]): string[] {
  const lines = children.flatMap(({ output }) => output.split('\n'));
  return lines.filter((line) => /backup (target failed|timelines conflict)/.test(line));
}

function excuseFirstSnapshot(): void {
  for (const line of backupErrorsOf(members.map(({ child }) => child))) {
    if (line.includes('a large snapshot is needed')) excusedErrors.add(line);
  }
}

async function fillOffline(): Promise<void> {
  const dataDirs = members.map(({ home }) => dataDirIn(home));
  const pairs = { keyCount, keyAt: objectKey, valueAt: objectValue };
  await writeDirectories(deployment.confFile, dataDirs, pairs);
  for (const dataDir of dataDirs) await evictFromCache(dataDir);
}

async function fillOnline(): Promise<void> {
  for (let first = 0; first < keyCount; first += 20) {
    const fill = (_, offset) =>
      anyClient(offset).kv.put({
        key: objectKey(first + offset),
        value: objectValue(first + offset),
      });
    await Promise.all(Array.from({ length: Math.min(20, keyCount - first) }, fill));
  }
}

/** Returns the member that has lost its disk, once it has rejoined. */
async function replaceLeadersDisk() {
  const leader = await findLeader();
  if (leader === undefined) throw new Error('the cluster has no leader');
  leaderKilledMs = performance.now();
  await loseDisk(leader);
  await timed(`member ${leader.id}, the leader, lost its disk: rejoining`, async () => {
    spawnServer(leader);
    await leader.child.printed('readmitted to the cluster');
    await connect(leader);
  });
  await openWatches(leader);
  await findLeader();
  return leader;
}

/** Restores all members from the backup, within their memory limits. */
async function restoreCluster(): Promise<void> {
  await Promise.all(members.map(loseDisk));
  const restore = [binary, 'backup', 'restore', deployment.backupTarget];
  restore.push(`--backup-identity-file=${deployment.identityFile}`);
  const bump = ['--bump-revision=1000000000', '--mark-compacted'];
  await Promise.all(
    members.map(({ id, home, enter }) =>
      run([...enter, ...restore, ...bump, ...deployment.memberFlags(id, home)]),
    ),
  );
  members.forEach(spawnServer);
  await Promise.all(members.map(connect));
}

/** Checks the number of keys, and every key that the load has written. */
async function checkWritten({ client }): Promise<void> {
  const foundCount = await countOf(client, OBJECTS_PREFIX);
  if (foundCount !== keyCount) throw new Error(`found ${foundCount} of ${keyCount} keys`);
  const written = [...ledger.histories.keys()];
  for (let first = 0; first < written.length; first += CHECKED_PER_TXN) {
    const numbers = written.slice(first, first + CHECKED_PER_TXN);
    const success = numbers.map((number) => ({ request_range: { key: objectKey(number) } }));
    const { responses } = await client.kv.txn({ success });
    for (const [place, number] of numbers.entries()) {
      checkKey(ledger, number, responses[place].response_range.kvs[0]);
    }
  }
}

async function checkAllKeys({ client }): Promise<void> {
  let number = 0;
  for await (const page of pagesOf(client, OBJECTS_PREFIX, CHECKED_PER_PAGE)) {
    for (const found of page) checkKey(ledger, number++, found);
  }
  if (number !== keyCount) throw new Error(`listed ${number} of ${keyCount} keys`);
}

/** Checks the written keys on every member, and all keys on `listed`. */
async function checkMembers(listed): Promise<void> {
  const check = async (member): Promise<void> => {
    try {
      await checkWritten(member);
      if (member === listed) await checkAllKeys(member);
    } catch (cause) {
      throw new Error(`the check of member ${member.id} failed: ${cause.message}`);
    }
  };
  const what = `the check of ${ledger.writeCount} writes and ${keyCount} keys`;
  await timed(what, () => Promise.all(members.map(check)));
}

async function soak(): Promise<undefined> {
  if (isLarge) await timed('the fill', fillOffline);
  members.forEach(spawnServer);
  await deployment.enableAuth();
  await Promise.all(members.map(connect));
  await findLeader();
  if (!isLarge) await timed('the fill', fillOnline);
  await Promise.all(members.map(openWatches));
  const endMs = performance.now() + loadMs;
  keepLoad();
  for (let writer = 0; options.flood && writer < 200; writer += 1) keepFlooding(writer);
  let listed = members[0];
  if (isLarge) {
    await timed('the first backup', awaitBackup);
    excuseFirstSnapshot();
    await maintain(members[0]);
    listed = await replaceLeadersDisk();
  }
  await keepMaintaining(endMs);
  isOver = true;
  await Promise.allSettled(inFlight);
  await checkMembers(listed);
  if (!isLarge) return;
  await timed('the backup of the last writes', awaitBackup);
  await timed('the restore of all members', restoreCluster);
  await checkMembers(listed);
  excuseFirstSnapshot();
}

setInterval(() => {
  for (const member of members) {
    try {
      member.peakMib = Math.max(member.peakMib, Math.round(anonBytes([member.child.pid]) / MIB));
    } catch {
      // The member is not running. If it has ended by itself, that is reported below.
    }
  }
}, 100);
const failure = await Promise.race([soak().catch(String), crash.promise]);
const backupErrors = backupErrorsOf(servers).filter((line) => !excusedErrors.has(line));
for (const line of backupErrors) console.log(line);
const peaks = members.map(({ peakMib }) => peakMib).join(', ');
const limits = `${options.size}, ${keyCount} keys, limit ${memoryMib} MiB`;
console.log(`${limits}: peak anonymous memory ${peaks} MiB`, counts);
const isIncomplete = !options.flood && (counts.failures > 0 || backupErrors.length > 0);
const verdict = failure ?? (isIncomplete ? 'requests or backups failed' : undefined);
console.log(verdict ?? 'passed');
process.exit(verdict === undefined ? 0 : 1);
