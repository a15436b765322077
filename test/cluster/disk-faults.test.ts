/** Node processes whose WAL meets I/O errors, short writes, a full disk or bit rot. */

import { readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import t, { type Test } from 'tap';
import type { Client } from '../../include/client.ts';
import { ErrorCode, KvorumError } from '../../include/rpc.ts';
import { DiskFault } from '../support/cluster/faulty-disk.ts';
import {
  createCluster,
  type NodeProcess,
  type ProcessCluster,
} from '../support/cluster/processes.ts';
import { until } from '../support/wait.ts';

t.setTimeout(180_000);

const FAULTY_DISK = pathToFileURL(
  resolve(import.meta.dirname, '../support/cluster/faulty-disk.ts'),
).href;

/** A cluster whose nodes accept injected disk faults. */
type Spoilt = {
  readonly cluster: ProcessCluster;
  /** Sets a node's disk fault, or clears it with undefined. */
  readonly spoil: (id: number, fault: DiskFault | undefined) => Promise<void>;
  readonly start: (id: number) => Promise<NodeProcess>;
};

async function createSpoilt(t: Test, size: number): Promise<Spoilt> {
  const cluster = await createCluster(t, { size });
  const pathOf = (id: number): string => join(cluster.directory, `fault-${id}`);
  const options = `${process.env.NODE_OPTIONS ?? ''} --import=${FAULTY_DISK}`;
  return {
    cluster,
    spoil: (id, fault) =>
      fault === undefined ? rm(pathOf(id), { force: true }) : writeFile(pathOf(id), fault),
    start: (id) => cluster.start(id, [], { NODE_OPTIONS: options, TEST_DISK_FAULT: pathOf(id) }),
  };
}

/**
 * Puts multi-sector values under a prefix until a put is rejected or its outcome is unknown.
 * Returns the number of acknowledged puts.
 */
async function putUntilFailed(client: Client, prefix: string): Promise<number> {
  for (let count = 0; ; count += 1) {
    try {
      await client.put(`${prefix}${count}`, 'v'.repeat(2_000));
    } catch (error) {
      if (error instanceof KvorumError) return count;
      throw error;
    }
  }
}

async function putSome(client: Client, prefix: string, count: number): Promise<void> {
  for (let n = 0; n < count; n += 1) await client.put(`${prefix}${n}`, `value ${n}`);
}

/** Returns the values of the first `count` keys of a prefix. */
async function valuesOf(client: Client, prefix: string, count: number): Promise<string[]> {
  const values: string[] = [];
  for (let n = 0; n < count; n += 1) {
    values.push((await client.get(`${prefix}${n}`))?.value.toString() ?? 'lost');
  }
  return values;
}

const valuesPut = (count: number): string[] =>
  Array.from({ length: count }, (_, n) => `value ${n}`);

/** Checks that a node exited on a disk failure, and logged the cause, path and remedy once. */
async function assertFailed(t: Test, node: NodeProcess): Promise<void> {
  t.strictSame(await node.ended, { code: 1, signal: null });
  const told = node.lines.filter(({ event }) => event === 'node failed');
  t.equal(told.length, 1);
  const reason = String(told[0]?.reason);
  t.match(reason, /wal\/\S+ at offset \d+: a write to the WAL failed: EIO: i\/o error/);
  t.match(reason, /fix the disk, then restart the node/);
}

for (const fault of [DiskFault.Torn, DiskFault.Unsynced]) {
  t.test(`a single node exits on a WAL error (${fault}) and loses no data`, async (t) => {
    const { cluster, spoil, start } = await createSpoilt(t, 1);
    const node = await start(0);
    await cluster.leader();
    const client = cluster.client([0], 2_000);
    await putSome(client, 'before', 20);
    await spoil(0, fault);
    t.equal(await putUntilFailed(client, 'after'), 0, 'only durable writes are acknowledged');
    await assertFailed(t, node);

    await spoil(0, undefined);
    await start(0);
    await cluster.leader();
    const again = cluster.client([0]);
    t.strictSame(await valuesOf(again, 'before', 20), valuesPut(20));
    await putSome(again, 'again', 5);
    t.strictSame(await valuesOf(again, 'again', 5), valuesPut(5));
  });
}

t.test(
  'a leader exits on a WAL write error, and the others keep all acknowledged writes',
  async (t) => {
    const { cluster, spoil, start } = await createSpoilt(t, 3);
    await Promise.all([start(0), start(1), start(2)]);
    const { nodeId: leader } = await cluster.leader();
    const client = cluster.client();
    await putSome(client, 'before', 20);
    await spoil(leader, DiskFault.Unsynced);
    await putSome(client, 'during', 20);
    await assertFailed(t, cluster.node(leader));

    await spoil(leader, undefined);
    await start(leader);
    await putSome(client, 'after', 20);
    await cluster.leader();
    for (const id of [0, 1, 2]) {
      const own = cluster.client([id]);
      for (const prefix of ['before', 'during', 'after']) {
        t.strictSame(await valuesOf(own, prefix, 20), valuesPut(20), `${prefix}, by node ${id}`);
      }
    }
  },
);

t.test('short writes to the WAL lose no data', async (t) => {
  const { cluster, spoil, start } = await createSpoilt(t, 1);
  await spoil(0, DiskFault.Short);
  await start(0);
  await cluster.leader();
  await putSome(cluster.client([0]), 'key', 10);
  await cluster.kill(0);

  await spoil(0, undefined);
  await start(0);
  await cluster.leader();
  t.strictSame(await valuesOf(cluster.client([0]), 'key', 10), valuesPut(10));
});

t.test('on a full disk, writes fail and reads work until space is freed', async (t) => {
  const { cluster, spoil, start } = await createSpoilt(t, 1);
  const node = await start(0);
  await cluster.leader();
  const client = cluster.client([0], 2_000);
  await putSome(client, 'before', 5);
  await spoil(0, DiskFault.Full);
  await putUntilFailed(client, 'during');
  await node.logged('disk full');
  await t.rejects(client.put('refused', ''), { code: ErrorCode.NoSpace });
  t.strictSame(await valuesOf(client, 'before', 5), valuesPut(5), 'linearizable reads');

  await spoil(0, undefined);
  await node.logged('disk has room again');
  await until(async () => !(await isRefused(client)));
  t.equal(await client.get('refused'), undefined);
  await cluster.kill(0);
  await start(0);
  await cluster.leader();
  const again = cluster.client([0]);
  t.strictSame(await valuesOf(again, 'before', 5), valuesPut(5));
  t.equal((await again.get('taken'))?.value.toString(), 'again');
});

async function isRefused(client: Client): Promise<boolean> {
  try {
    await client.put('taken', 'again');
    return false;
  } catch (error) {
    if (error instanceof KvorumError && error.code === ErrorCode.NoSpace) return true;
    throw error;
  }
}

t.test('a flipped bit in the WAL fails start-up with the file name and offset', async (t) => {
  const { cluster, start } = await createSpoilt(t, 1);
  await start(0);
  await cluster.leader();
  await putSome(cluster.client([0]), 'key', 20);
  await cluster.kill(0);
  const directory = join(cluster.directory, 'node-0', 'wal');
  const [name = ''] = await readdir(directory);
  const path = join(directory, name);
  const whole = await readFile(path);
  // Stay between the header and the last group, which the kill itself may have torn.
  const from = 4_096;
  const end = whole.indexOf('value 18');
  t.ok(end > from, 'the value is in the log file');
  for (const part of [0.1, 0.5, 0.9]) {
    const spoilt = Buffer.from(whole);
    const offset = nextUsed(whole, Math.floor(from + part * (end - from)));
    spoilt[offset]! ^= 0x10;
    await writeFile(path, spoilt);
    const error = await start(0).then(
      () => 'it started',
      ({ message }) => String(message),
    );
    t.match(error, `${path.slice(cluster.directory.length + 1)} at offset `);
    t.match(error, /the WAL is corrupt/);
    t.strictSame(await cluster.node(0).ended, { code: 1, signal: null });
  }
  await writeFile(path, whole);
  await start(0);
  await cluster.leader();
  t.strictSame(await valuesOf(cluster.client([0]), 'key', 20), valuesPut(20));
});

t.test('a flipped bit in the last acknowledged write does not lose it', async (t) => {
  const { cluster, start } = await createSpoilt(t, 3);
  await Promise.all([start(0), start(1), start(2)]);
  const { nodeId: leader } = await cluster.leader();
  const [behind = 0, spoilt = 0] = [0, 1, 2].filter((id) => id !== leader);
  await cluster.node(spoilt).waitFor(({ admitted }) => admitted !== undefined);
  await cluster.kill(behind);
  await cluster.client([leader]).put('x', 'acknowledged last');
  await Promise.all([cluster.kill(leader), cluster.kill(spoilt)]);
  const directory = join(cluster.directory, `node-${spoilt}`, 'wal');
  const [name = ''] = await readdir(directory);
  const bytes = await readFile(join(directory, name));
  const offset = bytes.lastIndexOf('acknowledged last');
  t.ok(offset > 0, 'the follower has what it acknowledged');
  bytes[offset]! ^= 1;
  await writeFile(join(directory, name), bytes);

  await start(behind);
  const node = await start(spoilt);
  const { reason: error } = await node.logged('data moved aside');
  t.match(error, `node-${spoilt}/wal/${name} at offset `);
  // A commit index or a last vote may follow the corrupt group.
  t.match(error, /was fully written, but its checksum does not match|is incomplete, but/);
  await node.logged('waiting for readmission');

  await start(leader);
  const client = cluster.client([leader, behind]);
  t.equal((await client.get('x'))?.value.toString(), 'acknowledged last');
  await node.logged('readmitted to the cluster');
  t.equal((await cluster.client([spoilt]).get('x'))?.value.toString(), 'acknowledged last');
});

/** The next byte that is not one of the zeros between groups. */
function nextUsed(bytes: Buffer, offset: number): number {
  while (bytes[offset] === 0) offset += 1;
  return offset;
}
