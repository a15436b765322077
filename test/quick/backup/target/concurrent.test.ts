/** Requests to a target overlap, within their bounds. */

import { setImmediate as nextIteration } from 'node:timers/promises';
import t from 'tap';
import { readHeads, readTimeline } from '../../../../src/backup/catalog.ts';
import { EMPTY_HEAD, writeHead } from '../../../../src/backup/format/head.ts';
import { planRestore } from '../../../../src/backup/restore/plan.ts';
import { fillFromPlan } from '../../../../src/backup/restore/restore.ts';
import { verifyTimeline } from '../../../../src/backup/restore/verify.ts';
import { AHEAD_BYTES_MAX, fetchingAhead } from '../../../../src/backup/target/concurrent.ts';
import { readAll } from '../../../../src/backup/target/target.ts';
import { TimelineWriter } from '../../../../src/backup/upload/timeline-writer.ts';
import { createSystemClock } from '../../../../src/base/clock.ts';
import { CONCURRENT_REQUESTS_MAX, requestEach } from '../../../../src/base/request-each.ts';
import { createMemoryLocation } from '../../../../src/sim/disk/memory-base.ts';
import { MemoryFiles } from '../../../support/backup/memory-target.ts';
import { ModelSite } from '../../../support/backup/model-site.ts';

t.setTimeout(240_000);

/** Returns the most requests that `use` has in flight at one time. */
async function peakOf(storage: MemoryFiles, use): Promise<number> {
  let [count, peak] = [0, 0];
  await use(
    storage.open(async () => {
      count += 1;
      peak = Math.max(peak, count);
      await nextIteration();
      count -= 1;
    }),
  );
  return peak;
}

t.test('a restore, a check, retention and a listing each overlap their requests', async (t) => {
  const site = new ModelSite(t.testdir());
  const cluster = await site.found({ snapshotIntervalMs: 3_600_000 });
  const { storage, reader } = site;
  for (let count = 0; count < CONCURRENT_REQUESTS_MAX + 8; count += 1) {
    cluster.put('key');
    await site.wait(cluster);
  }
  const [head] = await readHeads(reader.target);
  const timeline = await readTimeline(reader.target, head);
  const plan = await planRestore(reader, timeline, {});
  const check = async (name, use) =>
    t.equal(await peakOf(storage, use), CONCURRENT_REQUESTS_MAX, name);
  await check('restore', async (target) =>
    fillFromPlan({ ...reader, target }, plan)(await createMemoryLocation().createIncoming(), ''),
  );
  await check('verify', async (target) =>
    t.strictSame(await verifyTimeline({ ...reader, target }, timeline), []),
  );

  cluster.start(await site.createKey()); // A new key causes a snapshot.
  await site.wait(cluster);
  cluster.kill();
  await check('prune', (target) =>
    new TimelineWriter(target, head.id, head.head, createSystemClock()).prune({
      ...cluster.config,
      keepCount: 1,
    }),
  );
  t.equal(await site.restore(), cluster.latest.hash);

  for (let number = 0; number <= CONCURRENT_REQUESTS_MAX; number += 1)
    await writeHead(reader.target, `00000000ffff-${number}`, EMPTY_HEAD);
  await check('heads', readHeads);
});

t.test('files are fetched ahead only up to a total size, and arrive unchanged', async (t) => {
  const storage = new MemoryFiles();
  const quarters = [1, 1, 1, 1, 1, 5, 4, 1, 1];
  const files = quarters.map((count, slot) => ({
    name: `${slot}`,
    sizeBytes: (count * AHEAD_BYTES_MAX) / 4,
  }));
  for (const { name, sizeBytes } of files) storage.files.set(name, Buffer.alloc(sizeBytes, name));
  files.at(-1).sizeBytes = 0; // The listing is wrong.
  const peak = await peakOf(storage, async (target) => {
    const ahead = fetchingAhead(target, [...files, { name: 'gone', sizeBytes: 1 }]);
    for (const { name } of files)
      t.ok(storage.files.get(name).equals(await readAll(ahead.get(name), Infinity, name)));
    await t.rejects(readAll(ahead.get('gone'), 1, ''), { fileFault: 'missing' });
  });
  t.equal(peak, 4);
});

t.test('after a failure, no request starts and none is left running', async (t) => {
  let endedCount = 0;
  const request = async (_, slot) => {
    await nextIteration();
    endedCount += 1;
    if (slot === 0) throw new Error('denied');
  };
  await t.rejects(requestEach(Array(1_000).fill(0), request), /denied/);
  t.equal(endedCount, CONCURRENT_REQUESTS_MAX);
});
