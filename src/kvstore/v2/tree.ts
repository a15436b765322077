/** What is in the tree of etcd's v2 API, as it is told. */

import {
  V2_ANSWER_BYTES_MAX,
  V2_ANSWER_NODES_MAX,
  type V2Answer,
  V2ErrorCode,
  type V2Node,
  type V2ReadRequest,
  type V2Refusal,
  type V2Time,
} from '../../../include/kvstore.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { bytesOfV2Node } from '../../v2-events.ts';
import type { StoreState } from '../state/store-state.ts';
import { findNode, scanLevel, type V2Record } from '../state/v2-table.ts';

/** A node with what is in it, while that is gathered. */
type OpenNode = V2Node & { readonly nodes: V2Node[] | undefined };

/** A node as it is told, without what is in it: when it runs out by the wall clock. */
export function tell({ v2 }: StoreState, key: string, record: V2Record): V2Node {
  const { isDirectory, value, expirationMs, modifiedIndex, createdIndex } = record;
  return {
    key,
    isDirectory,
    value: isDirectory ? undefined : value,
    nodes: undefined,
    expirationMs: expirationMs === 0 ? undefined : wallOf(v2.time, expirationMs),
    modifiedIndex,
    createdIndex,
  };
}

/** Why there is nothing at a path: the first that is missing, or a file that is in the way. */
export function refuseMissing(state: StoreState, path: string): V2Refusal {
  const missing = missingAbove(state, path);
  if (!Array.isArray(missing)) return missing;
  return { errorCode: V2ErrorCode.KeyNotFound, cause: missing[0] ?? path };
}

/**
 * The directories that are missing above a path, from the top.
 * @returns a refusal when a file is in the way
 */
export function missingAbove(state: StoreState, path: string): string[] | V2Refusal {
  const missing: string[] = [];
  for (let above = parentOf(path); ; above = parentOf(above)) {
    const record = findNode(state, above);
    if (record?.isDirectory === true) return missing.reverse();
    if (record !== undefined) return { errorCode: V2ErrorCode.NotDirectory, cause: above };
    missing.push(above);
  }
}

/** The directory that a path is in; the root's is the root. */
export function parentOf(path: string): string {
  return path.slice(0, Math.max(1, path.lastIndexOf('/')));
}

/** Answers a read: the node of its path, and what is in it but for hidden names. */
export function readTree(
  state: StoreState,
  { path, isRecursive }: V2ReadRequest,
  clockMs: number,
): V2Answer | ErrorCode {
  const head = { index: state.v2.index, logIndex: state.applied.index };
  const record = findNode(state, path);
  if (record === undefined) return { ...head, refusal: refuseMissing(state, path), events: [] };
  const node = record.isDirectory
    ? gather(state, path, record, isRecursive)
    : tell(state, path, record);
  if (node === undefined) return ErrorCode.ReplyTooLarge;
  const timeMs = wallOf(state.v2.time, clockMs);
  const event = { action: 'get', timeMs, node, prevNode: undefined, isRefresh: false } as const;
  return { ...head, refusal: undefined, events: [event] };
}

/** What the wall clock shows at a moment of the tree's. */
function wallOf(time: V2Time, clockMs: number): number {
  return clockMs + time.wallMs - time.clockMs;
}

/** A directory with what is in it, level by level; undefined when that is too much. */
function gather(
  state: StoreState,
  path: string,
  record: V2Record,
  isRecursive: boolean,
): V2Node | undefined {
  const top: OpenNode = { ...tell(state, path, record), nodes: [] };
  let above = new Map([[path, top]]);
  let leftBytes = Math.min(V2_ANSWER_BYTES_MAX, state.limits.responseBytesMax);
  let leftNodes = Math.min(V2_ANSWER_NODES_MAX, state.limits.responsePairsMax);
  const isWithin = (): boolean => leftBytes >= 0 && leftNodes >= 0;
  for (let level = 1; above.size > 0 && isWithin(); level += 1) {
    const directories = new Map<string, OpenNode>();
    let parent = '';
    let siblings: V2Node[] | undefined;
    scanLevel(state, path, level, (key, child) => {
      const slash = Math.max(1, key.lastIndexOf('/'));
      if (key.slice(0, slash) !== parent) {
        parent = key.slice(0, slash);
        siblings = above.get(parent)?.nodes;
      }
      if (siblings === undefined || isHiddenName(key)) return true;
      const node: OpenNode = {
        ...tell(state, key, child),
        nodes: child.isDirectory && isRecursive ? [] : undefined,
      };
      siblings.push(node);
      if (node.nodes !== undefined) directories.set(key, node);
      leftBytes -= bytesOfV2Node(key.length, child.value.length);
      leftNodes -= 1;
      return isWithin();
    });
    above = directories;
  }
  return isWithin() ? top : undefined;
}

function isHiddenName(path: string): boolean {
  return path.startsWith('_', path.lastIndexOf('/') + 1);
}
