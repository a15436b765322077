/**
 * Reads the keys of committed entries from disk on other threads, before the entries are applied.
 *
 * A write looks its key up. If the store is larger than the page cache, or the machine has just
 * started, each lookup is a page fault that blocks the event loop for one disk read. While the
 * store reports such reads, an entry waits until the page of its key is in memory.
 *
 * Prefetching changes no result, only when an entry is applied.
 */

import type { Store } from '../../../include/kvstore.ts';
import { type Entry, EntryType, type LogIndex } from '../../../include/node.ts';
import { FrameType } from '../../../include/rpc.ts';
import type { Clock } from '../../base/clock.ts';
import { decodeCommand } from '../../rpc/codecs/command.ts';
import { someRange } from '../../rpc/codecs/request-keys.ts';
import { unwrapCommand } from '../state-machine/unwrap-command.ts';

/** Entries per read. Smaller batches let applying begin sooner, and cost more thread hops. */
export const PREFETCH_ENTRIES = 16;

/** Keys at which a read takes no further entry. A transaction can have thousands to decode. */
export const PREFETCH_KEYS = 256;

/** Concurrent reads. That many keep the store's I/O threads busy. */
export const PREFETCHES_MAX = 3;

/** Entries read ahead of the next one to apply. Pages read much earlier could be evicted again. */
export const PREFETCH_AHEAD_ENTRIES = 1_024;

/**
 * Milliseconds after which entries are applied anyway. If the disk hangs, the member then blocks on
 * it and is replaced as leader, instead of leading without applying anything.
 */
export const PREFETCH_WAIT_MS = 1_000;

/** What a KeyPrefetcher needs from its member. */
export type KeyPrefetcherOptions = {
  readonly store: Pick<Store, 'isReadingFromDisk' | 'prefetchKeys' | 'prefetchLeases'>;
  readonly clock: Pick<Clock, 'after'>;
  /** Returns the committed entry with that index, unless it has been applied. */
  readonly entryAt: (index: LogIndex) => Entry | undefined;
  readonly schedulePump: () => void;
};

/** The prefetches of one member. */
export class KeyPrefetcher {
  readonly #options: KeyPrefetcherOptions;
  /** The first entry of each read that applying waits for, in log order. */
  #awaited: LogIndex[] = [];
  #runningCount = 0;
  /** The first entry that no read has covered. */
  #nextIndex: LogIndex = 0;

  constructor(options: KeyPrefetcherOptions) {
    this.#options = options;
  }

  /** Starts the reads that are due. @param firstIndex the next entry to apply */
  run(firstIndex: LogIndex): void {
    this.#nextIndex = Math.max(this.#nextIndex, firstIndex);
    if (!this.#isDue(firstIndex) || !this.#options.store.isReadingFromDisk()) return;
    while (this.#isDue(firstIndex)) this.#startRead();
  }

  /** Returns whether an entry must wait for a read. The end of that read schedules a pump. */
  delays(index: LogIndex): boolean {
    return this.#awaited.length > 0 && index >= this.#awaited[0]!;
  }

  #isDue(firstIndex: LogIndex): boolean {
    return (
      this.#runningCount < PREFETCHES_MAX &&
      this.#nextIndex < firstIndex + PREFETCH_AHEAD_ENTRIES &&
      this.#options.entryAt(this.#nextIndex) !== undefined
    );
  }

  #startRead(): void {
    const { store, clock, entryAt, schedulePump } = this.#options;
    const index = this.#nextIndex;
    const keys: Buffer[] = [];
    const leases: bigint[] = [];
    for (; this.#nextIndex < index + PREFETCH_ENTRIES; this.#nextIndex += 1) {
      const entry = entryAt(this.#nextIndex);
      if (entry === undefined || keys.length + leases.length >= PREFETCH_KEYS) break;
      collectKeys(entry, keys, leases);
    }
    if (keys.length + leases.length === 0) return;

    const release = (): void => {
      this.#awaited = this.#awaited.filter((other) => other !== index);
      schedulePump();
    };
    const timer = clock.after(PREFETCH_WAIT_MS, release);
    this.#awaited.push(index);
    this.#runningCount += 1;
    const reads = [
      keys.length > 0 && store.prefetchKeys(keys),
      leases.length > 0 && store.prefetchLeases(leases),
    ];
    void Promise.all(reads).then(() => {
      timer.cancel();
      this.#runningCount -= 1;
      release();
    });
  }
}

/** Adds the keys that an entry looks up, and the leases it ends. A range adds its first key. */
function collectKeys({ type, data }: Entry, keys: Buffer[], leases: bigint[]): void {
  if (type !== EntryType.Command) return;
  const command = unwrapCommand(decodeCommand(data));
  if (command.type === FrameType.LeaseRevoke) leases.push(command.body.id);
  if (command.type === FrameType.Expire) leases.push(...command.body.leases.map(({ id }) => id));
  // The keys of a v2 write are paths in another table.
  if (command.type === FrameType.V2Write) return;
  someRange(command, (key) => {
    keys.push(key);
    return false;
  });
}
