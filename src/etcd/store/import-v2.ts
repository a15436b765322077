/**
 * Imports the keys of etcd's v2 store, with their indexes and expiration times. Its event history
 * is not imported, so a wait from an earlier index fails as cleared and the client reads again.
 */

import {
  type ByteMap,
  FLUSH_BYTES,
  V2_PATH_BYTES_MAX,
  V2_PATH_NAMES_MAX,
} from '../../../include/kvstore.ts';
import type { Explanation } from '../../../include/node.ts';
import { loadState, type StoreState, saveState } from '../../kvstore/state/store-state.ts';
import { addEvent } from '../../kvstore/state/v2-history.ts';
import { findNode, replaceNode } from '../../kvstore/state/v2-table.ts';
import { toResponseNode } from '../../kvstore/v2/tree.ts';
import { type EtcdV2Tree, KEYS_ROOT } from '../v2/tree.ts';

/** Holds `true` while the v2 API's own authentication is enabled. */
const AUTH_ENABLED_PATH = '/2/enabled';

const PROTECTED: Explanation = {
  reason:
    "etcd's v2 keys are left out, because only v2 authentication protects them, and kvorum would " +
    'serve them to anyone',
  remedy: 'enable v3 authentication in etcd first',
};

const USERS_WARNING =
  "etcd's v2 users and roles are not imported. v2 clients now need a v3 user with permissions " +
  'for their paths.';

/** What an import of v2 keys could not carry over. */
export type V2Import = {
  /** Set if keys were left out. */
  readonly omission: Explanation | undefined;
  readonly warnings: readonly string[];
};

/**
 * Adds the keys to an imported store that has no v2 keys yet.
 *
 * @param nowMs the wall clock. As in etcd, the time since it stopped counts against a TTL.
 */
export async function importV2Keys(
  map: ByteMap,
  tree: EtcdV2Tree,
  nowMs: number,
): Promise<V2Import> {
  const state = loadState(map, 'of a database');
  const hasV2Auth = tree.nodes.get(AUTH_ENABLED_PATH)?.value.toString() === 'true';
  if (hasV2Auth && !state.auth.status.isEnabled) return { omission: PROTECTED, warnings: [] };
  const tooLong: string[] = [];
  for (const [stored, { children, expirationNs, ...node }] of tree.nodes) {
    if (!stored.startsWith(`${KEYS_ROOT}/`)) continue;
    const path = stored.slice(KEYS_ROOT.length);
    const depth = path.split('/').length - 1;
    if (Buffer.byteLength(path) > V2_PATH_BYTES_MAX || depth > V2_PATH_NAMES_MAX) {
      tooLong.push(path);
      continue;
    }
    const expirationMs = expirationNs === 0n ? 0 : Math.max(1, Number(expirationNs / 1_000_000n));
    const record = { ...node, isDirectory: children !== undefined, expirationMs };
    replaceNode(state, path, undefined, record);
    if (map.unflushedBytes() >= FLUSH_BYTES) await map.flush();
  }
  startHistory(state, tree.index, Math.floor(nowMs));
  saveState(state);
  await map.flush();
  return { omission: describeTooLong(tooLong), warnings: hasV2Auth ? [USERS_WARNING] : [] };
}

/**
 * Continues etcd's index. The store derives its index from its newest event, so the import counts
 * as one change: a refresh of the root, which no wait receives.
 */
function startHistory(state: StoreState, index: number, timeMs: number): void {
  const { v2 } = state;
  v2.time = { clockMs: timeMs, wallMs: timeMs };
  v2.index = index;
  v2.savedIndex = index;
  v2.oldestIndex = index + 1;
  const node = { ...toResponseNode(state, '/', findNode(state, '/')!), modifiedIndex: index + 1 };
  addEvent(state, { action: 'update', timeMs, node, prevNode: undefined, isRefresh: true });
}

function describeTooLong(paths: readonly string[]): Explanation | undefined {
  if (paths.length === 0) return undefined;
  const limits = `${V2_PATH_BYTES_MAX} bytes or ${V2_PATH_NAMES_MAX} names`;
  const example = `the first starts with ${JSON.stringify(paths[0]!.slice(0, 60))}`;
  const what = `${paths.length} of etcd's v2 keys are left out`;
  const reason = `${what}, because a path exceeds ${limits} (${example})`;
  return { reason, remedy: 'move or delete those keys in etcd first' };
}
