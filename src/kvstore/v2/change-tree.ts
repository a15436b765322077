/**
 * Writes to the tree of etcd's v2 API, by the rules of etcd 3.4: which action a write is, whether
 * its conditions hold, in which order it is refused, and with which cause.
 *
 * Where etcd's ways look odd: who replaces a file makes a new one (a new createdIndex), who updates
 * or swaps it does not; an updated directory is told with the index of the change and keeps its
 * own.
 */

import {
  type V2Action,
  type V2Answer,
  V2ErrorCode,
  type V2Event,
  type V2ExpireRequest,
  V2Method,
  type V2Refusal,
  type V2Result,
  type V2WriteRequest,
} from '../../../include/kvstore.ts';
import { NO_VALUE } from '../records/revision.ts';
import type { StoreState } from '../state/store-state.ts';
import { addEvent } from '../state/v2-history.ts';
import { findNode, replaceNode, scanLevel, type V2Record } from '../state/v2-table.ts';
import { deleteSubtree, expireNodes, type Ground } from './remove-nodes.ts';
import { missingAbove, refuseMissing, tell } from './tree.ts';

/** Digits of the names that a Post makes. */
const NAME_DIGITS = 20;

/** Applies a write. */
export function writeTree(ground: Ground, request: V2WriteRequest): V2Result {
  const { state } = ground;
  state.hasOpenEffects = true;
  state.v2.time = request.time;
  const outcome = carryOut(ground, request);
  const isEvent = 'action' in outcome;
  const v2: V2Answer = {
    index: state.v2.index,
    logIndex: state.applied.index + 1,
    refusal: isEvent ? undefined : outcome,
    events: isEvent ? [outcome] : [],
  };
  return { revision: state.revision, v2 };
}

/** Ends what has run out, the earliest first; of one time by the bytes of their paths. */
export function expireTree(ground: Ground, { time }: V2ExpireRequest): void {
  const { state } = ground;
  state.hasOpenEffects = true;
  state.v2.time = time;
  expireNodes(ground);
}

function carryOut(ground: Ground, request: V2WriteRequest): V2Event | V2Refusal {
  const { method, path, prevExist, prevIndex, prevValue } = request;
  const isConditional = prevIndex > 0 || prevValue.length > 0;
  switch (method) {
    case V2Method.Delete:
      return isConditional ? compareAndDelete(ground, request) : deleteNode(ground, request);
    case V2Method.Post: {
      const name = String(ground.state.v2.index + 1).padStart(NAME_DIGITS, '0');
      return create(ground, request, path === '/' ? `/${name}` : `${path}/${name}`);
    }
    case V2Method.Put:
      if (prevExist === false) return create(ground, request, path);
      if (isConditional) return compareAndSwap(ground, request);
      return prevExist === true ? update(ground, request) : set(ground, request);
  }
}

/** Creates a file or directory where there is none. */
function create(ground: Ground, request: V2WriteRequest, path: string): V2Event | V2Refusal {
  const found = findNode(ground.state, path);
  if (path === '/') return refuse(V2ErrorCode.RootReadOnly, path);
  if (found !== undefined) return refuse(V2ErrorCode.KeyExists, path);
  return make(ground, request, path, undefined, 'create');
}

/** Creates a file or directory, or puts it in the place of a file. */
function set(ground: Ground, request: V2WriteRequest): V2Event | V2Refusal {
  const { path, isRefresh } = request;
  const found = findNode(ground.state, path);
  if (found === undefined && isRefresh) return refuseMissing(ground.state, path);
  if (path === '/') return refuse(V2ErrorCode.RootReadOnly, path);
  if (found?.isDirectory === true) return refuse(V2ErrorCode.NotFile, path);
  return make(ground, request, path, found, 'set');
}

/** Makes a new file or directory, and the directories above it that are missing. */
function make(
  ground: Ground,
  request: V2WriteRequest,
  path: string,
  before: V2Record | undefined,
  action: 'create' | 'set',
): V2Event | V2Refusal {
  const { state } = ground;
  const { isDirectory, isRefresh } = request;
  const index = state.v2.index + 1;
  if (before === undefined) {
    const missing = missingAbove(state, path);
    if (!Array.isArray(missing)) return missing;
    const made = {
      isDirectory: true,
      modifiedIndex: index,
      createdIndex: index,
      expirationMs: 0,
      value: NO_VALUE,
    };
    for (const directory of missing) replaceNode(state, directory, undefined, made);
  }
  const kept = before !== undefined && isRefresh ? before.value : request.value;
  const value = isDirectory ? NO_VALUE : kept;
  const after = {
    isDirectory,
    modifiedIndex: index,
    createdIndex: index,
    expirationMs: expirationOf(request),
    value,
  };
  replaceNode(state, path, before, after);
  return conclude(ground, request, path, before, after, action);
}

/** Changes value and time of a file that is there, or the time of a directory. */
function update(ground: Ground, request: V2WriteRequest): V2Event | V2Refusal {
  const { state } = ground;
  const { path } = request;
  if (path === '/') return refuse(V2ErrorCode.RootReadOnly, path);
  const found = findNode(state, path);
  if (found === undefined) return refuseMissing(state, path);
  if (!found.isDirectory) return rewrite(ground, request, found, 'update');
  if (request.value.length > 0) return refuse(V2ErrorCode.NotFile, path);
  const after = { ...found, expirationMs: expirationOf(request) };
  replaceNode(state, path, found, after);
  const told = { ...after, modifiedIndex: state.v2.index + 1 };
  return conclude(ground, request, path, found, told, 'update');
}

function compareAndSwap(ground: Ground, request: V2WriteRequest): V2Event | V2Refusal {
  const { path } = request;
  if (path === '/') return refuse(V2ErrorCode.RootReadOnly, path);
  const found = findCompared(ground.state, request);
  return 'cause' in found ? found : rewrite(ground, request, found, 'compareAndSwap');
}

/** Gives a file that stays the same one another value and time. */
function rewrite(
  ground: Ground,
  request: V2WriteRequest,
  found: V2Record,
  action: 'update' | 'compareAndSwap',
): V2Event {
  const { state } = ground;
  const after = {
    ...found,
    modifiedIndex: state.v2.index + 1,
    expirationMs: expirationOf(request),
    value: request.isRefresh ? found.value : request.value,
  };
  replaceNode(state, request.path, found, after);
  return conclude(ground, request, request.path, found, after, action);
}

function compareAndDelete(ground: Ground, request: V2WriteRequest): V2Event | V2Refusal {
  const found = findCompared(ground.state, request);
  if ('cause' in found) return found;
  return deleteSubtree(ground, request.path, found, 'compareAndDelete');
}

function deleteNode(ground: Ground, request: V2WriteRequest): V2Event | V2Refusal {
  const { state } = ground;
  const { path, isDirectory, isRecursive } = request;
  if (path === '/') return refuse(V2ErrorCode.RootReadOnly, path);
  const found = findNode(state, path);
  if (found === undefined) return refuseMissing(state, path);
  if (found.isDirectory && !isRecursive) {
    if (!isDirectory) return refuse(V2ErrorCode.NotFile, path);
    if (!isEmpty(state, path)) return refuse(V2ErrorCode.DirectoryNotEmpty, path);
  }
  return deleteSubtree(ground, path, found, 'delete');
}

/** The file of a path, if it is the one that is meant. */
function findCompared(state: StoreState, request: V2WriteRequest): V2Record | V2Refusal {
  const { path, prevValue, prevIndex } = request;
  const found = findNode(state, path);
  if (found === undefined) return refuseMissing(state, path);
  // etcd names the root by an empty path here.
  if (found.isDirectory) return refuse(V2ErrorCode.NotFile, path === '/' ? '' : path);
  const causes: string[] = [];
  if (prevValue.length > 0 && !found.value.equals(prevValue)) {
    causes.push(`[${prevValue} != ${found.value}]`);
  }
  if (prevIndex > 0 && found.modifiedIndex !== prevIndex) {
    causes.push(`[${prevIndex} != ${found.modifiedIndex}]`);
  }
  return causes.length === 0 ? found : refuse(V2ErrorCode.CompareFailed, causes.join(' '));
}

function isEmpty(state: StoreState, directory: string): boolean {
  let isAny = false;
  scanLevel(state, directory, 1, () => {
    isAny = true;
    return false;
  });
  return !isAny;
}

/** Keeps the event of a write and tells it. @param told what there is now, as it is told */
function conclude(
  { state, tellChange }: Ground,
  request: V2WriteRequest,
  path: string,
  before: V2Record | undefined,
  told: V2Record,
  action: V2Action,
): V2Event {
  const prevNode = before === undefined ? undefined : tell(state, path, before);
  const timeMs = state.v2.time.wallMs;
  // What is new, nobody who waits has been told of.
  const isRefresh = request.isRefresh && action !== 'create';
  const event = { action, timeMs, node: tell(state, path, told), prevNode, isRefresh };
  addEvent(state, event);
  tellChange(event, []);
  return event;
}

function expirationOf({ time, ttlSeconds }: V2WriteRequest): number {
  return ttlSeconds === undefined ? 0 : Math.max(1, time.clockMs + ttlSeconds * 1_000);
}

function refuse(errorCode: V2ErrorCode, cause: string): V2Refusal {
  return { errorCode, cause };
}
