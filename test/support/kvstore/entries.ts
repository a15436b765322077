/** Drives a store as a member does: log entries and snapshots. */

import type { LongRead, Store } from '../../../include/kvstore.ts';
import type { ErrorCode } from '../../../include/rpc.ts';
import { STORE_LIMITS } from '../../../src/kvstore/state/store-state.ts';
import { putOf, showAnswer } from './store-requests.ts';

/** The membership of every entry that `account` records. */
export const CONFIGURATION = { voters: [0], outgoing: [], learners: [] };

/** Low limits, so that reading or deleting a few hundred keys takes many steps. */
export const STEPPED_LIMITS = {
  ...STORE_LIMITS,
  ...{ deleteAtOnceKeysMax: 20, deleteStepKeysMax: 7, readVisitsMax: 9 },
};

/** Marks the current entry as applied. */
export function account(store: Store): void {
  store.setApplied({ index: store.applied().index + 1, term: 1, configuration: CONFIGURATION });
}

/** Runs a function as one log entry. */
export function entry<T>(store: Store, apply: (store: Store) => T): T {
  const result = apply(store);
  account(store);
  return result;
}

/** Applies an entry and returns its response as text. */
export function shownEntry(store: Store, apply: (store: Store) => unknown): string {
  return entry(store, () => showAnswer(apply(store)));
}

/** Runs each function as one log entry. */
export function applyEach(store: Store, ...writes: (() => unknown)[]): void {
  for (const write of writes) entry(store, write);
}

/** Applies a put as one log entry. */
export function applyPut(store: Store, key: string, value: string, lease = 0n): void {
  entry(store, () => store.put(putOf(key, value, { lease })));
}

/** Whether a read takes several steps, as opposed to being a response or an error code. */
export function isLongRead<T>(begun: object | number | LongRead<T>): begun is LongRead<T> {
  return typeof begun === 'object' && 'step' in begun;
}

/** Runs all steps of a read. */
export function finishRead<T extends object>(begun: T | ErrorCode | LongRead<T>): T | ErrorCode {
  if (!isLongRead<T>(begun)) return begun;
  for (;;) {
    const result = begun.step();
    if (result !== undefined) return result;
  }
}

/** Returns the chunks of a store's snapshot. */
export async function chunksOf(store: Store): Promise<Buffer[]> {
  const reader = await store.exportSnapshot();
  const chunks: Buffer[] = [];
  for (let chunk = reader.next(); chunk !== undefined; chunk = reader.next()) chunks.push(chunk);
  reader.close();
  return chunks;
}

/** Returns a store's snapshot. */
export async function snapshotOf(store: Store): Promise<Buffer> {
  return Buffer.concat(await chunksOf(store));
}

/** Installs a snapshot of `source` in `target`, and returns that. */
export async function installSnapshotOf(source: Store, target: Store): Promise<Store> {
  const chunks = await chunksOf(source);
  const writer = await target.importSnapshot();
  for (const chunk of chunks) await writer.write(chunk);
  await writer.finish();
  await target.installSnapshot();
  return target;
}
