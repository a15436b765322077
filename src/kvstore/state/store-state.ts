/** The store's in-memory state, and the state record that persists it. */

import {
  ALL_RESPONSES_MAX,
  type AppliedPosition,
  type ByteMap,
  type ByteMapSnapshot,
  type CopyState,
  DELETE_AT_ONCE_KEYS_MAX,
  DELETE_STEP_KEYS_MAX,
  type FinishedDeletion,
  FLUSH_REMOVALS_MAX,
  NEVER_COMPACTED,
  QUOTA_STEP_BYTES_MAX,
  type StoredAlarm,
  StoreError,
  Table,
  TXN_COPIED_BYTES_MAX,
  UNUSABLE_STORE_REMEDY,
  V2_HISTORY_BYTES_MAX,
  V2_HISTORY_EVENTS_MAX,
  WATCHES_BYTES_MAX,
} from '../../../include/kvstore.ts';
import { RANGE_BYTES_MAX } from '../../../include/node.ts';
import { assert } from '../../base/assert.ts';
import { Droppable } from '../../base/droppable-memory.ts';
import {
  decodeConfiguration,
  encodeConfiguration,
  forOlderRelease,
} from '../../model/configuration.ts';
import { usesPlacement } from '../../model/placement.ts';
import { Arena } from '../map/arena.ts';
import { ALL_PAIRS } from '../map/pair-cursor.ts';
import { loadAlarms } from '../records/alarms.ts';
import { loadClusterVersion, loadDowngrade } from '../records/cluster-version.ts';
import { loadCopy } from '../records/copy.ts';
import { type Deletion, decodeDeletions, encodeDeletions } from '../records/deletion.ts';
import { areCounters, readCounter, writeCounter } from '../records/key.ts';
import { loadOversized, type OversizedCounts, saveOversized } from '../records/oversized.ts';
import { loadPendingSkip } from '../records/pending-skip.ts';
import { DATA_VERSIONS, EARLIER_RESPONSES_BYTES_MAX } from '../records/replay-rules.ts';
import { type AuthTable, loadAuth } from './auth-table.ts';
import { CountCache } from './count-cache.ts';
import { loadQuotas, type QuotaTable, saveQuotas } from './quota-table.ts';
import { RevisionHolds } from './revision-holds.ts';
import { loadSessions, type Sessions, saveSessions } from './session-table.ts';
import { loadTimeBlocks, type TimeBlock } from './time-index.ts';
import { loadV2, saveV2, type V2Table } from './v2-table.ts';
import { ValueCache } from './value-cache.ts';

/** The state of a store, apart from its tables. */
export type StoreState = {
  readonly map: ByteMap;
  readonly arena: Arena;
  /** Cache of the values that range reads fetched. */
  readonly valueCache: Droppable<ValueCache>;
  /** Cache of the remaining key counts of paginated lists. */
  readonly counts: CountCache;
  readonly holds: RevisionHolds;
  /** The newest revision. An empty store is at 1. */
  revision: number;
  /** The oldest revision that can be read. */
  compactRevision: number;
  /** The compaction sweep's position: it has processed everything up to this revision. */
  sweptMain: number;
  sweptSub: number;
  /** Number of pairs in Keys, so that counting all keys needs no scan. */
  keyCount: number;
  /** Number of pairs in Tombstones. Lookups skip that table while this is 0. */
  tombstoneCount: number;
  readonly sessions: Sessions;
  /** Users, roles and tokens. */
  readonly auth: AuthTable;
  /** The tree of etcd's v2 API. */
  readonly v2: V2Table;
  /** Prefix quotas and rate limits. */
  readonly quotaTable: QuotaTable;
  /** The summaries of the index of stamps. */
  readonly timeBlocks: TimeBlock[];
  /** The deletions in progress, in revision order. */
  readonly deletions: Deletion[];
  /** Finished range deletions that the caller has not collected yet. Not persisted. */
  endedDeletions: FinishedDeletion[];
  /** The active alarms. The array is replaced, never mutated. */
  alarms: readonly StoredAlarm[];
  /** The protocol version that all members of the cluster support. */
  clusterVersion: number;
  /** Whether the cluster is being downgraded (records/cluster-version.ts). */
  isDowngrading: boolean;
  /** The state of a migration into this cluster. */
  copy: CopyState;
  /** Whether the next stamp makes the revision skip ahead (writes/skip-revisions.ts). */
  isSkipPending: boolean;
  /** Counters of the oversized data (records/oversized.ts). */
  oversized: OversizedCounts;
  readonly limits: StoreLimits;
  /** The last entry applied. */
  applied: AppliedPosition;
  /** Whether an entry has had effects but setApplied is still to come. No flush may start then. */
  hasOpenEffects: boolean;
  /** The last compaction whose sweep a request waited for, or NEVER_COMPACTED. Not persisted. */
  awaitedCompaction: number;
  /** The bytes of the revisions that sweeps have visited. Not persisted. */
  sweptBytes: number;
  /** The revisions that the sweep may still remove in the next flush. Not persisted. */
  removalsLeft: number;
};

/** How the methods of a store reach its state. A change that meets corruption halts the store. */
export type StoreAccess = {
  /** Returns the current state. Installing a snapshot replaces it. */
  readonly state: () => StoreState;
  /** Runs a change that is not the effect of a log entry. */
  readonly change: <T>(run: () => T) => T;
  /** Turns the function that applies a log entry into a method. It sets `hasOpenEffects`. */
  readonly entry: <Request, Result>(
    apply: (state: StoreState, request: Request) => Result,
  ) => (request: Request) => Result;
};

/** Limits on a store's memory and on its work per event-loop iteration. */
export type StoreLimits = {
  /** Must be the same on all members, because the cached session responses depend on it. */
  readonly deleteAtOnceKeysMax: number;
  readonly deleteStepKeysMax: number;
  /** Bytes that a deletion reads for quotas in one step: the same on all members. */
  readonly quotaStepBytesMax: number;
  /** Bytes of values that one transaction may copy: the same on all members. */
  readonly txnCopiedBytesMax: number;
  /** Limits on the cached responses of all sessions, at any version: the same on all members. */
  readonly responsesBytesMax: number;
  readonly responsesMax: number;
  /** Limits on the v2 event history: the same on all members. */
  readonly v2HistoryEventsMax: number;
  readonly v2HistoryBytesMax: number;
  /**
   * Most bytes of pairs that a write returns. Above it the write takes effect and fails with
   * AnswerForgotten. Members may differ, provided that it is at least twice
   * SESSION_RESPONSE_BYTES_MAX: a session remembers any response of that size as AnswerForgotten.
   */
  readonly responseBytesMax: number;
  /** Most pairs that a range or deletion returns. Members may differ likewise, from 2,000 on. */
  readonly responsePairsMax: number;
  /** Memory budget of all watches together. */
  readonly watchesBytesMax: number;
  /** Keys that one step of a read visits. */
  readonly readVisitsMax: number;
};

/** The default limits. */
export const STORE_LIMITS: StoreLimits = {
  deleteAtOnceKeysMax: DELETE_AT_ONCE_KEYS_MAX,
  deleteStepKeysMax: DELETE_STEP_KEYS_MAX,
  quotaStepBytesMax: QUOTA_STEP_BYTES_MAX,
  txnCopiedBytesMax: TXN_COPIED_BYTES_MAX,
  responsesBytesMax: EARLIER_RESPONSES_BYTES_MAX,
  responsesMax: ALL_RESPONSES_MAX,
  v2HistoryEventsMax: V2_HISTORY_EVENTS_MAX,
  v2HistoryBytesMax: V2_HISTORY_BYTES_MAX,
  responseBytesMax: RANGE_BYTES_MAX,
  responsePairsMax: Number.POSITIVE_INFINITY,
  watchesBytesMax: WATCHES_BYTES_MAX,
  readVisitsMax: 500,
};

/** The value of `sweptSub` when the revision `sweptMain` is completely swept. */
export const SUB_MAX = 0xffff_ffff;

/** Version of the layout of all tables. */
const FORMAT_VERSION = 3;

/** The same layout, written only while the configuration has zones or leader priorities. */
const PLACEMENT_FORMAT_VERSION = 4;

const STATE_KEY = Buffer.from('state');
const FIXED_BYTES = 4 + 8 + 8 + 8 + 4 + 8 + 8 + 8 + 8 + 4;
const COUNTER_OFFSETS = [4, 12, 20, 32, 40, 48, 56];

/** The applied position of an empty store. */
export const NOTHING_APPLIED: AppliedPosition = Object.freeze({
  index: 0,
  term: 0,
  configuration: Object.freeze({ voters: [], outgoing: [], learners: [] }),
});

/**
 * Reads the state of a map that was just opened. An empty map yields the initial state.
 * @param path the map's location, for error messages
 * @throws StoreError if the state is malformed or has another format version; StoreCorruption
 */
export function loadState(
  map: ByteMap,
  path: string,
  limits: StoreLimits = STORE_LIMITS,
): StoreState {
  // Verify all of Meta: with a corrupt key, the lookup would miss and the store would seem empty.
  map.scan(Table.Meta, ALL_PAIRS, () => true);
  const record = map.get(Table.Meta, STATE_KEY);
  const saved = record === undefined ? undefined : decodeState(record, path);
  const valid = <T>(loaded: T | undefined, what: string): T => {
    if (loaded === undefined) throw malformed(path, what);
    return loaded;
  };
  return {
    map,
    arena: new Arena({ keepsLarge: true, reusesShort: true }),
    valueCache: new Droppable(() => new ValueCache()),
    counts: new CountCache(),
    holds: new RevisionHolds(),
    revision: 1,
    compactRevision: NEVER_COMPACTED,
    sweptMain: 0,
    sweptSub: SUB_MAX,
    keyCount: 0,
    tombstoneCount: 0,
    sessions: valid(loadSessions(map), 'session records'),
    auth: valid(loadAuth(map), 'user or role records'),
    v2: valid(loadV2(map, limits), 'v2 records'),
    quotaTable: valid(loadQuotas(map), 'quota records'),
    timeBlocks: valid(loadTimeBlocks(map), 'revision times'),
    deletions: [],
    endedDeletions: [],
    alarms: valid(loadAlarms(map), 'alarm records'),
    clusterVersion: loadClusterVersion(map),
    isDowngrading: loadDowngrade(map),
    copy: valid(loadCopy(map), 'a migration record'),
    isSkipPending: loadPendingSkip(map),
    oversized: valid(loadOversized(map), 'counts of oversized records'),
    limits,
    applied: NOTHING_APPLIED,
    hasOpenEffects: false,
    awaitedCompaction: NEVER_COMPACTED,
    sweptBytes: 0,
    removalsLeft: FLUSH_REMOVALS_MAX,
    ...saved,
  };
}

/** Returns the applied position and the revision of a map snapshot. */
export function positionOf(view: ByteMapSnapshot): Pick<StoreState, 'applied' | 'revision'> {
  const record = view.get(Table.Meta, STATE_KEY);
  if (record === undefined) return { applied: NOTHING_APPLIED, revision: 1 };
  const { applied, revision } = decodeState(record, 'snapshot');
  return { applied, revision };
}

/** Returns whether a Meta key is the key of the state record. */
export function isStateKey(key: Buffer): boolean {
  return key.equals(STATE_KEY);
}

/** Writes the state into the map, to reach the disk in the same flush as its effects. */
export function saveState(state: StoreState): void {
  assert(!state.hasOpenEffects, 'every effect belongs to an applied entry before it is flushed');
  saveSessions(state.sessions, state.map, state.arena, 0);
  saveV2(state);
  saveQuotas(state.map, state.quotaTable);
  saveOversized(state.map, state.oversized);
  state.map.put(Table.Meta, STATE_KEY, encodeState(state));
}

function encodeState(state: StoreState): Buffer {
  const { index, term, configuration } = state.applied;
  const bytes = Buffer.alloc(FIXED_BYTES);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  view.setUint32(0, usesPlacement(configuration) ? PLACEMENT_FORMAT_VERSION : FORMAT_VERSION);
  writeCounter(view, 4, state.revision);
  // NEVER_COMPACTED is -1, and counters are not negative.
  writeCounter(view, 12, state.compactRevision + 1);
  writeCounter(view, 20, state.sweptMain);
  view.setUint32(28, state.sweptSub);
  writeCounter(view, 32, state.keyCount);
  writeCounter(view, 40, state.tombstoneCount);
  writeCounter(view, 48, index);
  writeCounter(view, 56, term);
  const deletions = encodeDeletions(state.deletions);
  view.setUint32(64, deletions.length);
  // The record has the form of its cluster version, as when the entry was first applied.
  const isOlder = state.clusterVersion < DATA_VERSIONS.incarnations;
  const stored = isOlder ? forOlderRelease(configuration) : configuration;
  return Buffer.concat([bytes, deletions, encodeConfiguration(stored)]);
}

/**
 * Decodes the state record.
 * @param path the record's location, for error messages
 * @throws StoreError if the record is malformed or has another format version
 */
export function decodeState(bytes: Buffer, path: string) {
  const version = bytes.length < 4 ? 0 : bytes.readUInt32BE(0);
  if (version !== FORMAT_VERSION && version !== PLACEMENT_FORMAT_VERSION) {
    const known = `${FORMAT_VERSION} or ${PLACEMENT_FORMAT_VERSION}`;
    const what = `has format ${version}, but this release reads format ${known}`;
    const message = `the store ${path} ${what}; run the release that wrote it`;
    throw new StoreError(message, path);
  }
  if (bytes.length < FIXED_BYTES) throw malformed(path, 'a record length');
  if (!areCounters(bytes, COUNTER_OFFSETS)) throw malformed(path, 'a counter');
  const deletionsEnd = FIXED_BYTES + bytes.readUInt32BE(64);
  const deletions = decodeDeletions(bytes.subarray(FIXED_BYTES, deletionsEnd));
  if (deletions === undefined) throw malformed(path, 'deletion records');
  const configuration = decodeConfiguration(bytes.subarray(deletionsEnd));
  if (configuration === undefined) throw malformed(path, 'a membership configuration');
  const revision = readCounter(bytes, 4);
  if (deletions.some(({ main }) => main > revision)) throw malformed(path, 'deletion records');
  return {
    revision,
    compactRevision: readCounter(bytes, 12) - 1,
    sweptMain: readCounter(bytes, 20),
    sweptSub: bytes.readUInt32BE(28),
    keyCount: readCounter(bytes, 32),
    tombstoneCount: readCounter(bytes, 40),
    deletions,
    applied: { index: readCounter(bytes, 48), term: readCounter(bytes, 56), configuration },
  };
}

function malformed(path: string, what: string): StoreError {
  const problem = `the state of the store ${path} has ${what} that cannot be decoded`;
  return new StoreError(`${problem}; ${UNUSABLE_STORE_REMEDY}`, path);
}
