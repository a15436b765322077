/**
 * Applies writes to the tree of etcd's v2 API. It follows etcd 3.4 in choosing the action,
 * evaluating conditions, and the order and causes of errors.
 *
 * Two etcd quirks are kept. Setting a file creates a new node with a new createdIndex, but update
 * and compare-and-swap do not. An updated directory is reported with the index of the change, but
 * keeps its stored modifiedIndex.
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

/** Number of digits in the names that POST generates. */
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

/** Applies an expiry: removes the expired nodes, ordered by time and then by path. */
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

/** Creates a file or directory at a path that must not exist. */
function create(ground: Ground, request: V2WriteRequest, path: string): V2Event | V2Refusal {
  const found = findNode(ground.state, path);
  if (path === '/') return refuse(V2ErrorCode.RootReadOnly, path);
  if (found !== undefined) return refuse(V2ErrorCode.KeyExists, path);
  return make(ground, request, path, undefined, 'create');
}

/** Creates a file or directory, replacing any file at that path. */
function set(ground: Ground, request: V2WriteRequest): V2Event | V2Refusal {
  const { path, isRefresh } = request;
  const found = findNode(ground.state, path);
  if (found === undefined && isRefresh) return refuseMissing(ground.state, path);
  if (path === '/') return refuse(V2ErrorCode.RootReadOnly, path);
  if (found?.isDirectory === true) return refuse(V2ErrorCode.NotFile, path);
  return make(ground, request, path, found, 'set');
}

/** Writes a new file or directory, and creates its missing parent directories. */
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

/** Updates the value and TTL of an existing file, or the TTL of a directory. */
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

/** Changes a file's value and TTL, and keeps its createdIndex. */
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

/** Returns the file at the request's path if it matches prevValue and prevIndex, else the error. */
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

/** Records and delivers the event of a write. @param told the new node, as the event reports it */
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
  // A creation is never a mere refresh: waiting clients have not seen the node yet.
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
