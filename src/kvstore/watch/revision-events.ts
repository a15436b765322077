/** Converts revision records to watch events. */

import { EventKind, type KeyValue, Table, type WatchEvent } from '../../../include/kvstore.ts';
import {
  isDeletion,
  NO_VALUE,
  prevKey,
  prevMain,
  storedKey,
  storedValue,
  toKeyValue,
} from '../records/revision.ts';
import type { StoreState } from '../state/store-state.ts';
import { WatchOption } from './watch-state.ts';

/** Returns whether a revision passes the NoPut and NoDelete filters in a watch's options. */
export function isWanted(options: number, record: Buffer): boolean {
  return (options & (isDeletion(record) ? WatchOption.NoDelete : WatchOption.NoPut)) === 0;
}

/** Returns the event for a record of revision `main`, without prevKv. Its buffers are views. */
export function toEvent(record: Buffer, main: number): WatchEvent {
  if (!isDeletion(record)) {
    const kv = toKeyValue(record, main, storedValue(record));
    return { kind: EventKind.Put, kv, prevKv: undefined };
  }
  const kv: KeyValue = {
    key: storedKey(record),
    value: NO_VALUE,
    createRevision: 0,
    modRevision: main,
    version: 0,
    lease: 0n,
  };
  return { kind: EventKind.Delete, kv, prevKv: undefined };
}

/**
 * Returns the event with prevKv set to the pair at the previous main revision. prevKv is omitted if
 * there was no such pair, the event creates the key, or that revision is compacted. Earlier changes
 * in the same transaction are skipped. A key that the transaction deleted and put again counts as
 * created (etcd's isCreateEvent).
 */
export function withPrevKv(state: StoreState, record: Buffer, event: WatchEvent): WatchEvent {
  const { createRevision, modRevision: revision } = event.kv;
  if (createRevision === revision || revision - 1 < state.compactRevision) return event;
  let main = revision;
  let before: Buffer | undefined = record;
  while (before !== undefined && main === revision) {
    main = prevMain(before);
    before = main === 0 ? undefined : state.map.get(Table.Revisions, prevKey(before));
  }
  if (before === undefined || isDeletion(before)) return event;
  return { ...event, prevKv: toKeyValue(before, main, storedValue(before)) };
}
