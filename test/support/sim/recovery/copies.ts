/**
 * Checks that every acknowledged write is durable in some directory, in its store or its WAL,
 * unless a fault has destroyed the last copy.
 */

import { entryAt, lastIndexOf } from '../../../../src/node/raft/log.ts';
import { must } from '../../../../src/sim/world/violation.ts';
import type { Run } from './machine.ts';
import { Property } from './properties.ts';
import type { Site } from './site.ts';
import type { Excuses } from './undetectable.ts';
import type { Volume } from './volume.ts';
import { KEY_PATTERN } from './workload.ts';

type Write = {
  readonly clusterId: bigint;
  readonly term: number;
  readonly atMs: number;
  /** Whether a flushed store held it at the last check. */
  isStored: boolean;
};

/** Returns the client keys in the synced part of a process's WAL. */
export function loggedKeysOf({ member, volume }: Run): readonly string[] {
  if (member === undefined) return volume.provenance.loggedKeys;
  const { log, writes } = member.raft;
  const keys: string[] = [];
  const last = Math.min(writes.persistedIndex, lastIndexOf(log));
  for (let index = log.startIndex + 1; index <= last; index += 1) {
    keys.push(...(KEY_PATTERN.exec(entryAt(log, index).data.toString('latin1')) ?? []));
  }
  return keys;
}

/** Returns the client keys in a volume's flushed store and synced WAL. */
export function heldKeysOf({ runs }: Site, volume: Volume): readonly string[] {
  const run = runs.find((each) => each.volume === volume);
  return [...volume.storedKeys, ...(run ? loggedKeysOf(run) : volume.provenance.loggedKeys)];
}

/** The acknowledged writes that must still exist. */
export class Copies {
  /** All keys that were ever acknowledged. */
  readonly acknowledgedKeys: Set<string> = new Set();
  readonly #site: Site;
  readonly #excuses: Excuses;
  readonly #writes: Map<string, Write> = new Map();

  constructor(site: Site, excuses: Excuses) {
    this.#site = site;
    this.#excuses = excuses;
  }

  acknowledged({ clusterId, member }: Run, key: string): void {
    this.acknowledgedKeys.add(key);
    const atMs = this.#site.world.nowMs;
    this.#writes.set(key, { clusterId, term: member!.raft.term, atMs, isStored: false });
    this.#site.world.counters.count('write acknowledged');
  }

  /** Runs a fault that destroys data, and forgets the writes whose last copy it takes. */
  destroy(fault: () => void): void {
    this.check();
    fault();
    for (const [key] of this.#missing()) {
      this.#writes.delete(key);
      this.#site.world.counters.count('last copy destroyed by a fault');
    }
  }

  /**
   * Checks that all writes exist.
   *
   * @param isStoreExcused whether a store has just been replaced without a sign of a conflict
   */
  check(isStoreExcused = false): void {
    for (const [key, { clusterId, term, atMs, isStored }] of this.#missing()) {
      // A member cannot know that an entry which it has only logged was committed.
      const isKnown = isStored && !isStoreExcused;
      const excuse = isKnown ? undefined : this.#excuses.excuseOverwrite(clusterId, term, atMs);
      must(excuse !== undefined, Property.CopySurvives, () => `${key} of term ${term} is gone`);
      this.#site.world.counters.count(excuse);
      this.#writes.delete(key);
    }
  }

  #missing(): readonly (readonly [string, Write])[] {
    const { volumes } = this.#site;
    const found = new Set([...volumes].flatMap((volume) => heldKeysOf(this.#site, volume)));
    const stored = new Set([...volumes].flatMap(({ storedKeys }) => storedKeys));
    for (const [key, write] of this.#writes) if (found.has(key)) write.isStored = stored.has(key);
    return [...this.#writes].filter(([key]) => !found.has(key));
  }
}
