/**
 * The deployed cluster with `--when-full=compact` takes twenty times its quota, and more than
 * the size of a small disk, while members are killed.
 */

import { mkdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { UNFLUSHED_BYTES_MAX } from '../../../include/kvstore.ts';
import { createClient } from '../../../src/client/create-client.ts';
import { FLUSH_FACTOR } from '../../../src/node/disk/disk-space.ts';
import { Cleanup } from '../../support/chaos/cleanup.ts';
import { SmallDisk } from '../../support/chaos/small-disk.ts';
import { Child } from '../../support/child.ts';
import { Deployment, dataDirIn } from '../../support/cluster/deployed.ts';
import { runCommand } from '../../support/commands/fake-terminal.ts';
import { freePorts } from '../../support/free-ports.ts';
import { createMemoryCgroup, removeCgroup } from '../../support/kube-node/cgroups.ts';
import { COMMAND } from '../../support/program.ts';
import { needsAll, skipFile } from '../../support/requirements.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { nextPoll, until } from '../../support/wait.ts';

skipFile(needsAll({ root: process.getuid?.() === 0 }));
t.setTimeout(1_800_000);

const IDS = [0, 1, 2];
const QUOTA_BYTES = 20_000_000;
const VALUE = Buffer.alloc(12_000, 'v');
const WRITE_COUNT = Math.ceil((20 * QUOTA_BYTES) / VALUE.length);
const WRITERS = 16;
const KILLS = 4;

const DISK_MIB = 380;

async function startCluster(t, isDiskSmall) {
  const ports = await freePorts(2 * IDS.length);
  const directory = temporaryDirectory(t);
  const places = IDS.map((id) => ({
    address: '127.0.0.1',
    native: ports[id],
    client: ports[3 + id],
  }));
  const deployment = await Deployment.create(directory, places);
  const cleanup = new Cleanup();
  const homes = IDS.map((id) => join(directory, `node-${id}`));
  for (const home of isDiskSmall ? homes : []) {
    mkdirSync(home);
    new SmallDisk(dataDirIn(home), DISK_MIB, cleanup);
  }
  // The files of a tmpfs count as the memory of their writer.
  const memoryMib = 512 + (isDiskSmall ? DISK_MIB : 0);
  const cgroups = places.map(({ native }) =>
    createMemoryCgroup(`kvorum-full-${native}`, memoryMib),
  );
  const flags = ['--backup-interval=1s', ...(isDiskSmall ? [] : [`--quota-bytes=${QUOTA_BYTES}`])];
  const started = [];
  const start = (id) => {
    const args = [...deployment.serveArgs(id, homes[id]), ...flags];
    started.push(new Child([...cgroups[id].enter, ...COMMAND, ...args]));
    return started.at(-1);
  };
  const children = IDS.map(start);
  t.teardown(async () => {
    await Promise.all(children.map((child) => child.stop('SIGKILL')));
    cleanup.putAway();
    for (const group of cgroups.flatMap(({ groups }) => groups)) await removeCgroup(group);
  });
  await deployment.enableAuth();
  const restart = async (id) => {
    await children[id].stop('SIGKILL');
    children[id] = start(id);
  };
  const log = () => started.map(({ allOutput }) => allOutput).join('');
  return { deployment, homes, restart, log };
}

for (const isDiskSmall of [false, true]) {
  const name = `a store takes ${isDiskSmall ? 'more than its disk' : 'twenty times its quota'}`;
  t.test(name, { timeout: 900_000 }, async (t) => {
    const { deployment, homes, restart, log } = await startCluster(t, isDiskSmall);
    const endpoints = deployment.endpoints('native');
    const options = { endpoints, tls: deployment.tlsOf('app'), timeoutMs: 60_000 };
    const client = createClient(options);
    t.teardown(() => client.close());

    const watcher = client.watch('key/', { prefix: true });
    await watcher.created;
    let [seenCount, seenRevision] = [0, 0];
    const watching = (async () => {
      for await (const { events } of watcher) {
        seenCount += events.length;
        seenRevision = events.at(-1)?.kv.modRevision ?? seenRevision;
        if (seenCount >= WRITE_COUNT) return;
      }
    })();

    let [count, fileBytesMax, lastRevision] = [0, 0, 0];
    const statusOf = (id) => client.status({ endpoint: endpoints[id] }).catch(() => undefined);
    const write = async () => {
      while (count < WRITE_COUNT) {
        count += 1;
        const { revision } = await client.put(`key/${count % 1_000}`, VALUE);
        lastRevision = Math.max(lastRevision, revision);
      }
    };
    const kill = async () => {
      for (let round = 1; round <= KILLS; round += 1) {
        const isDue = async () => {
          const sizes = homes.map(
            (home) => statSync(join(dataDirIn(home), 'store/store.lmdb')).size,
          );
          fileBytesMax = Math.max(fileBytesMax, ...sizes);
          const statuses = await Promise.all(IDS.map(statusOf));
          const isWhole = statuses.every((status) => status?.revision > lastRevision - 1_000);
          return count >= (round * WRITE_COUNT) / (KILLS + 1) && isWhole && statuses[0];
        };
        const { leader } = await until(isDue, { pause: nextPoll, timeoutMs: 600_000 });
        await restart((leader + (round % 2)) % IDS.length);
      }
    };
    await Promise.all([...Array.from({ length: WRITERS }, write), kill(), watching]).catch(
      ({ message }) => {
        throw new Error(`${message}, after ${count} writes:\n${log().slice(-5_000)}`);
      },
    );

    t.strictSame([seenCount, seenRevision], [WRITE_COUNT, lastRevision], 'the watch saw it all');
    t.match(log(), 'discarding history');
    t.notMatch(log(), 'alarm raised');
    // The file is extended in advance of a flush.
    const boundBytes = 3 * QUOTA_BYTES + FLUSH_FACTOR * UNFLUSHED_BYTES_MAX;
    t.ok(fileBytesMax < boundBytes, `the largest file had ${fileBytesMax} bytes`);
    const drill = await runCommand([
      ...[`--endpoints=${endpoints}`, ...deployment.clientFlags('root')],
      ...['backup', 'drill', deployment.backupTarget, '--timeout=2m'],
      `--backup-identity-file=${deployment.identityFile}`,
    ]);
    t.equal(drill.exitCode, 0, `the backup restores: ${drill.out}${drill.err}`);
  });
}
