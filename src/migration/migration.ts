/**
 * Replicates a source cluster into a destination that was restored from its snapshot. Each later
 * revision of the source is replayed as exactly one revision, so keys, versions and revisions come
 * out identical.
 *
 * New revisions come from a watch (feed.ts). Those that the watch has missed come from a snapshot,
 * because etcd loads all that a watch from an old revision needs into memory at once.
 *
 * Invariants: nothing is replayed before the destination has been compared with the source. A
 * revision is replayed whole. Only a copy catches up over compacted revisions, always from a
 * snapshot. Anything that a cluster or its other clients can cause is an error, never an assertion.
 */

import { EventKind } from '../../include/kvstore.ts';
import { assert } from '../base/assert.ts';
import type { CopyWriter } from './copy.ts';
import { cannotFollow, MigrationError } from './errors.ts';
import { Feed } from './feed.ts';
import type { Image } from './image.ts';
import { Lag, lagText } from './lag.ts';
import { LeaseMirror } from './leases.ts';
import { missedRevisions } from './missed-revisions.ts';
import { RevisionWriter } from './revision-writer.ts';
import { numberOf, type Revision, type Side, type Writer } from './side.ts';
import type { Task } from './task.ts';
import { type Agreement, checkOrder, compareImages, withImage } from './verify.ts';
import { acceptDenial, verifyKeys } from './without-root.ts';

/** The most revisions that a watch starts behind. Each can be as large as one request. */
export const WATCH_BACKLOG_MAX = 16;

/** The most snapshots in a row that replace a watch which could not keep up. */
const SNAPSHOTS_MAX = 3;

/** The largest response that etcd sends. Without snapshots, the watch must accept any. */
const RESPONSE_BYTES_CEILING = 2 ** 31 - 1;

/** Revisions that are handed to the writer at once. */
const WRITE_REVISIONS_MAX = 256;

/** Whether the clusters are compared before and after catching up. */
type Plan = { readonly checksBefore: boolean; readonly checksAfter: boolean };

/** Replays the source's revisions at the destination. Call one method at a time. */
export class Migration {
  readonly #task: Task;
  readonly #source: Side;
  readonly #destination: Side;
  readonly #copy: CopyWriter | undefined;
  readonly #writer: Writer;
  readonly #leases: LeaseMirror;
  readonly #lag: Lag = new Lag();
  #feed: Feed | undefined;
  /** Whether the feed began behind the source, and has yet to deliver those revisions. */
  #hasBacklog = false;
  #snapshotCount = 0;
  /** If not, the feed has the whole backlog, and may take as long as it needs. */
  #hasSnapshots = true;
  #isCompared = false;
  #compactRevision = 1;
  #keyCount = 0;

  /** @param copy the destination's writer, unless the destination is an ordinary cluster */
  constructor(task: Task, source: Side, destination: Side, copy: CopyWriter | undefined) {
    this.#task = task;
    this.#source = source;
    this.#destination = destination;
    this.#copy = copy;
    this.#writer = copy ?? new RevisionWriter(destination);
    this.#leases = new LeaseMirror(source, this.#writer);
    task.signal.addEventListener('abort', () => this.#feed?.close());
  }

  /** The destination's revision, and the keys that the source had then. */
  get position(): Agreement {
    return { revision: this.#writer.revision, keyCount: this.#keyCount };
  }

  /** Refuses a destination that has diverged, catches up with a snapshot, and compares with it. */
  async begin(): Promise<void> {
    const [task, destination] = [this.#task, this.#destination];
    if (this.#copy === undefined) {
      const ids = await task.retry('the destination', destination.leases);
      this.#leases.adopt(ids.map((id) => [id, 0]));
      this.#leases.keepAlive(destination.renewLease, task).catch((why) => task.stop(why));
    }
    await this.#synchronize({ checksBefore: true, checksAfter: true });
  }

  /** Catches up with a new snapshot, and compares with it. */
  compareAgain(): Promise<void> {
    return this.#synchronize({ checksBefore: false, checksAfter: true });
  }

  /** Replays every revision that the source has now. */
  async catchUp(): Promise<void> {
    const sourceRevision = await this.#sourceRevision();
    this.#lag.sample(sourceRevision, this.#writer.revision, this.#task.clock.nowMs());
    do {
      if (this.#feed?.isExhausted() !== false) await this.#resume();
      else if (this.#writer.revision < sourceRevision)
        await this.#replayFeed(this.#feed, sourceRevision);
      this.#lag.sample(sourceRevision, this.#writer.revision, this.#task.clock.nowMs());
      this.#task.report('', lagText(this.#lag, this.#writer.revision));
    } while (this.#writer.revision < sourceRevision);
  }

  /** Catches up, and also copies what no watch reports: leases without keys, and compactions. */
  async reconcile(): Promise<void> {
    // The list comes first, so the keys of the leases that it lacks are gone after catching up.
    const ids = await this.#task.retry('the source', this.#source.leases);
    await this.catchUp();
    await this.#task.retry('a cluster', async () => {
      await this.#leases.match(new Map(ids.map((id) => [id, 0])));
      if (this.#copy !== undefined) await this.#followCompaction(this.#copy);
    });
  }

  async #sourceRevision(): Promise<number> {
    const revision = await this.#task.retry('the source', this.#source.revision);
    checkOrder(revision, this.#writer.revision);
    return revision;
  }

  async #replayFeed(feed: Feed, sourceRevision: number): Promise<void> {
    const awaited = this.#hasSnapshots ? sourceRevision : this.#writer.revision + 1;
    const revisions = await feed.take(awaited);
    if (revisions.length === 0) return;
    // A watch of etcd 3.4 silently misses a deletion at a revision that was compacted just before.
    if (this.#copy !== undefined && numberOf(revisions[0]!) > this.#writer.revision + 1)
      return this.#synchronize({ checksBefore: false, checksAfter: false });
    this.#hasBacklog = false;
    await this.#replay(revisions);
    if (!feed.wasTooSlow || !this.#hasSnapshots) this.#snapshotCount = 0;
  }

  /** Replaces a feed that has ended. A watch that failed with a backlog is not tried again. */
  async #resume(): Promise<void> {
    this.#feed?.throwIfRejected();
    if (this.#feed?.wasTooLarge)
      return this.#synchronize({ checksBefore: false, checksAfter: false });
    const { revision } = this.#writer;
    const isLost = await this.#task.retry('the source', () => this.#source.isCompacted(revision));
    const backlog = (await this.#sourceRevision()) - revision;
    if (!isLost && backlog <= (this.#hasBacklog ? 0 : WATCH_BACKLOG_MAX)) {
      this.#watchAfter(revision);
      this.#hasBacklog = backlog > 0;
      return;
    }
    if (this.#snapshotCount === SNAPSHOTS_MAX) {
      const what = `the watch on the source fell behind again after ${SNAPSHOTS_MAX} snapshots`;
      const remedy = "check the network and the destination's speed, and run migrate again";
      throw new MigrationError(`${what}: ${remedy}`);
    }
    this.#snapshotCount += 1;
    await this.#synchronize({ checksBefore: false, checksAfter: false });
  }

  #watchAfter(revision: number): void {
    this.#task.signal.throwIfAborted();
    this.#feed?.close();
    const responseBytesMax = this.#hasSnapshots ? undefined : RESPONSE_BYTES_CEILING;
    this.#feed = new Feed(this.#task.clock, this.#source, revision + 1, responseBytesMax);
    this.#hasBacklog = false;
  }

  async #synchronize(plan: Plan): Promise<void> {
    try {
      await this.#useSnapshots(plan);
    } catch (error) {
      if (this.#copy !== undefined) throw error;
      acceptDenial(this.#task, error);
      this.#hasSnapshots = false;
      await this.#useWatch(plan);
    }
  }

  /** Starts a new feed at the destination's revision, for a user who may take no snapshot. */
  async #useWatch({ checksBefore, checksAfter }: Plan): Promise<void> {
    const [task, source, destination] = [this.#task, this.#source, this.#destination];
    assert(this.#copy === undefined, 'a copy is always compared by snapshots');
    if (checksBefore) {
      this.#writer.revision = (await verifyKeys(task, source, destination)).revision;
      this.#isCompared = true;
    }
    const { revision } = this.#writer;
    if (await task.retry('the source', () => source.isCompacted(revision)))
      throw cannotFollow(`the source has compacted revision ${revision}`);
    this.#watchAfter(revision);
    if (!checksAfter) return;
    await this.reconcile();
    this.#keyCount = (await verifyKeys(task, source, destination)).keyCount;
  }

  /** Starts a new feed, and replays what came before it from a snapshot. */
  async #useSnapshots(plan: Plan): Promise<void> {
    const [task, copy] = [this.#task, this.#copy];
    this.#watchAfter(await this.#sourceRevision());
    await withImage(task, 'the source', this.#source, async (image) => {
      this.#feed?.throwIfRejected();
      const isChecked = plan.checksBefore || image.compactRevision > this.#writer.revision;
      const vanished = isChecked ? await this.#compare(image, false) : [];
      assert(copy !== undefined || vanished.length === 0, 'only a copy crosses a compaction');
      if (copy !== undefined) copy.compactedUpTo = image.compactRevision;
      const ttls = image.leases();
      for await (const revisions of missedRevisions(image, this.#writer.revision, vanished)) {
        await this.#replay(revisions, ttls);
        task.report(`catching up to revision ${image.revision}: `, `at ${this.#writer.revision}`);
      }
      await task.retry('the destination', async () => {
        await copy?.skipTo(image.compactRevision);
        await this.#leases.match(ttls);
      });
      if (!isChecked && !plan.checksAfter) return;
      await this.#compare(image, true);
      if (this.#writer.revision < image.revision) throw this.#skipped(image.revision);
    });
  }

  /** Compares the destination with an image of the source. Returns the keys that have vanished. */
  #compare(source: Image, coversLeases: boolean): Promise<readonly Buffer[]> {
    return withImage(this.#task, 'the destination', this.#destination, async (destination) => {
      const isCopy = this.#copy !== undefined;
      if (!isCopy && source.compactRevision > destination.revision) {
        const what = 'the source has compacted its history before revision';
        throw cannotFollow(`${what} ${source.compactRevision}`);
      }
      const scope = { coversLeases, isExact: isCopy };
      const { keyCount, vanished } = await compareImages(this.#task, source, destination, scope);
      this.#writer.revision = destination.revision;
      this.#isCompared = true;
      this.#keyCount = keyCount;
      this.#leases.adopt(destination.leases());
      return vanished;
    });
  }

  async #replay(revisions: readonly Revision[], ttls?: ReadonlyMap<bigint, number>): Promise<void> {
    const [task, writer] = [this.#task, this.#writer];
    assert(this.#isCompared, 'the destination is compared before anything is replayed');
    assert(revisions.every(isOneRevision), 'each group of events is exactly one revision');
    const left = revisions.filter((events) => numberOf(events) > writer.revision);
    for (let start = 0; start < left.length; start += WRITE_REVISIONS_MAX) {
      const batch = left.slice(start, start + WRITE_REVISIONS_MAX);
      let last = writer.revision;
      for (const number of batch.map(numberOf)) {
        if (number > Math.max(last, this.#copy?.compactedUpTo ?? 0) + 1)
          throw this.#skipped(number);
        last = number;
      }
      const events = batch.flat();
      const leases = new Set(events.map(({ kv }) => kv.lease));
      await task.retry('a cluster', () => this.#leases.ensure(leases, ttls));
      while (writer.revision < last) await task.retry('the destination', () => writer.write(batch));
      for (const { kind, kv } of events)
        this.#keyCount += kind === EventKind.Delete ? -1 : Number(kv.version === 1);
    }
  }

  #skipped(revision: number): MigrationError {
    return cannotFollow(`the source skipped a revision before ${revision}`);
  }

  /** etcd does not report its compact revision, so this searches for the oldest readable one. */
  async #followCompaction(copy: CopyWriter): Promise<void> {
    let [compacted, readable] = [this.#compactRevision, copy.revision];
    if (!(await this.#source.isCompacted(compacted))) return;
    while (readable - compacted > 1) {
      const middle = Math.floor((compacted + readable) / 2);
      if (await this.#source.isCompacted(middle)) compacted = middle;
      else readable = middle;
    }
    await copy.compact(readable);
    this.#compactRevision = readable;
  }
}

function isOneRevision(events: Revision): boolean {
  const revision = numberOf(events);
  return events.length > 0 && events.every(({ kv }) => kv.modRevision === revision);
}
