/** A copy catches up over compacted revisions, whatever the source has kept of them. */

import t from 'tap';
import { EventKind, type WatchEvent } from '../../../include/kvstore.ts';
import { AssertionError } from '../../../src/base/assert.ts';
import { createRandom } from '../../../src/base/random.ts';
import { missedRevisions } from '../../../src/migration/missed-revisions.ts';
import { numberOf, type Revision } from '../../../src/migration/side.ts';

const AFTER = 3;

function putsOf(modRevision: number, length: number): WatchEvent[] {
  const pair = { value: Buffer.alloc(0), createRevision: 2, modRevision, version: 1, lease: 0n };
  const kv = { ...pair, key: Buffer.from('kept') };
  return Array.from({ length }, () => ({ kind: EventKind.Put, kv, prevKv: undefined }));
}

async function readMissed(stored: Revision[], compactRevision: number, vanished: Buffer[]) {
  async function* changes() {
    yield* stored;
  }
  const source = { revision: numberOf(stored.at(-1) ?? []), compactRevision, changes };
  const revisions: Revision[] = [];
  for await (const batch of missedRevisions(source, AFTER, vanished)) revisions.push(...batch);
  return revisions;
}

t.test('each vanished key is deleted once, in a compacted revision', async (t) => {
  for (let seed = 1; seed <= 200; seed += 1) {
    const random = createRandom(seed);
    const compactRevision = AFTER + 1 + random.below(6);
    const stored = Array.from({ length: compactRevision + random.below(3) }, (_, slot) => slot + 1)
      .filter((revision) => revision > compactRevision || random.below(2) === 0)
      .map((revision) => putsOf(revision, 1 + random.below(200)));
    const names = Array.from({ length: random.below(800) }, (_, slot) => `${slot}`);
    const vanished = names.map((name) => Buffer.from(name));
    const revisions = await readMissed(stored, compactRevision, vanished);
    const eventsOf = (kind: EventKind) => revisions.flat().filter((event) => event.kind === kind);
    const found = {
      deleted: eventsOf(EventKind.Delete)
        .filter(({ kv }) => kv.modRevision <= compactRevision)
        .map(({ kv }) => kv.key)
        .join(),
      putCount: eventsOf(EventKind.Put).length,
      isOrdered: revisions.every(
        (events, slot) => numberOf(events) > Math.max(AFTER, numberOf(revisions[slot - 1] ?? [])),
      ),
    };
    const putCount = stored.flat().filter(({ kv }) => kv.modRevision > AFTER).length;
    t.strictSame(found, { deleted: names.join(), putCount, isOrdered: true }, `seed ${seed}`);
  }
});

t.test('a vanished key is neither deleted in readable history nor forgotten', async (t) => {
  for (const stored of [[putsOf(AFTER + 1, 1)], []])
    await t.rejects(readMissed(stored, AFTER, [Buffer.from('a')]), AssertionError);
});
