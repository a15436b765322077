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
  V2ErrorCode,
  type V2Event,
  type V2ExpireRequest,
  V2Method,
  type V2Rejection,
  type V2Response,
  type V2Result,
  type V2WriteRequest,
} from '../../../include/kvstore.ts';
import { NO_VALUE } from '../records/revision.ts';
import type { StoreState } from '../state/store-state.ts';
import { addEvent } from '../state/v2-history.ts';
import { findNode, replaceNode, scanLevel, type V2Record } from '../state/v2-table.ts';
import { deleteSubtree, expireNodes, type TreeContext } from './remove-nodes.ts';
import { missingAncestors, missingPathError, toResponseNode } from './tree.ts';

/** Number of digits in the names that POST generates. */
const NAME_DIGITS = 20;

/** Applies a write. */
export function writeTree(context: TreeContext, request: V2WriteRequest): V2Result {
  const { state } = context;
  state.v2.time = request.time;
  const outcome = execute(context, request);
  const isEvent = 'action' in outcome;
  const v2: V2Response = {
    index: state.v2.index,
    logIndex: state.applied.index + 1,
    refusal: isEvent ? undefined : outcome,
    events: isEvent ? [outcome] : [],
  };
  return { revision: state.revision, v2 };
}

/** Applies an expiry: removes the expired nodes, ordered by time and then by path. */
export function expireTree(context: TreeContext, { time }: V2ExpireRequest): void {
  context.state.v2.time = time;
  expireNodes(context);
}

function execute(context: TreeContext, request: V2WriteRequest): V2Event | V2Rejection {
  const { method, path, prevExist, prevIndex, prevValue } = request;
  const isConditional = prevIndex > 0 || prevValue.length > 0;
  switch (method) {
    case V2Method.Delete:
      return isConditional ? compareAndDelete(context, request) : deleteNode(context, request);
    case V2Method.Post: {
      const name = String(context.state.v2.index + 1).padStart(NAME_DIGITS, '0');
      return create(context, request, path === '/' ? `/${name}` : `${path}/${name}`);
    }
    case V2Method.Put:
      if (prevExist === false) return create(context, request, path);
      if (isConditional) return compareAndSwap(context, request);
      return prevExist === true ? update(context, request) : set(context, request);
  }
}

/** Creates a file or directory at a path that must not exist. */
function create(
  context: TreeContext,
  request: V2WriteRequest,
  path: string,
): V2Event | V2Rejection {
  const found = findNode(context.state, path);
  if (path === '/') return reject(V2ErrorCode.RootReadOnly, path);
  if (found !== undefined) return reject(V2ErrorCode.KeyExists, path);
  return writeNewNode(context, request, path, undefined, 'create');
}

/** Creates a file or directory, replacing any file at that path. */
function set(context: TreeContext, request: V2WriteRequest): V2Event | V2Rejection {
  const { path, isRefresh } = request;
  const found = findNode(context.state, path);
  if (found === undefined && isRefresh) return missingPathError(context.state, path);
  if (path === '/') return reject(V2ErrorCode.RootReadOnly, path);
  if (found?.isDirectory === true) return reject(V2ErrorCode.NotFile, path);
  return writeNewNode(context, request, path, found, 'set');
}

/** Writes a new file or directory, and creates its missing parent directories. */
function writeNewNode(
  context: TreeContext,
  request: V2WriteRequest,
  path: string,
  before: V2Record | undefined,
  action: 'create' | 'set',
): V2Event | V2Rejection {
  const { state } = context;
  const { isDirectory, isRefresh } = request;
  const index = state.v2.index + 1;
  if (before === undefined) {
    const missing = missingAncestors(state, path);
    if (!Array.isArray(missing)) return missing;
    const created = {
      isDirectory: true,
      modifiedIndex: index,
      createdIndex: index,
      expirationMs: 0,
      value: NO_VALUE,
    };
    for (const directory of missing) replaceNode(state, directory, undefined, created);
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
  return emitEvent(context, request, path, before, after, action);
}

/** Updates the value and TTL of an existing file, or the TTL of a directory. */
function update(context: TreeContext, request: V2WriteRequest): V2Event | V2Rejection {
  const { state } = context;
  const { path } = request;
  if (path === '/') return reject(V2ErrorCode.RootReadOnly, path);
  const found = findNode(state, path);
  if (found === undefined) return missingPathError(state, path);
  if (!found.isDirectory) return rewrite(context, request, found, 'update');
  if (request.value.length > 0) return reject(V2ErrorCode.NotFile, path);
  const after = { ...found, expirationMs: expirationOf(request) };
  replaceNode(state, path, found, after);
  const reported = { ...after, modifiedIndex: state.v2.index + 1 };
  return emitEvent(context, request, path, found, reported, 'update');
}

function compareAndSwap(context: TreeContext, request: V2WriteRequest): V2Event | V2Rejection {
  const { path } = request;
  if (path === '/') return reject(V2ErrorCode.RootReadOnly, path);
  const found = findCompared(context.state, request);
  return 'cause' in found ? found : rewrite(context, request, found, 'compareAndSwap');
}

/** Changes a file's value and TTL, and keeps its createdIndex. */
function rewrite(
  context: TreeContext,
  request: V2WriteRequest,
  found: V2Record,
  action: 'update' | 'compareAndSwap',
): V2Event {
  const { state } = context;
  const after = {
    ...found,
    modifiedIndex: state.v2.index + 1,
    expirationMs: expirationOf(request),
    value: request.isRefresh ? found.value : request.value,
  };
  replaceNode(state, request.path, found, after);
  return emitEvent(context, request, request.path, found, after, action);
}

function compareAndDelete(context: TreeContext, request: V2WriteRequest): V2Event | V2Rejection {
  const found = findCompared(context.state, request);
  if ('cause' in found) return found;
  return deleteSubtree(context, request.path, found, 'compareAndDelete');
}

function deleteNode(context: TreeContext, request: V2WriteRequest): V2Event | V2Rejection {
  const { state } = context;
  const { path, isDirectory, isRecursive } = request;
  if (path === '/') return reject(V2ErrorCode.RootReadOnly, path);
  const found = findNode(state, path);
  if (found === undefined) return missingPathError(state, path);
  if (found.isDirectory && !isRecursive) {
    if (!isDirectory) return reject(V2ErrorCode.NotFile, path);
    if (!isEmpty(state, path)) return reject(V2ErrorCode.DirectoryNotEmpty, path);
  }
  return deleteSubtree(context, path, found, 'delete');
}

/** Returns the file at the request's path if it matches prevValue and prevIndex, else the error. */
function findCompared(state: StoreState, request: V2WriteRequest): V2Record | V2Rejection {
  const { path, prevValue, prevIndex } = request;
  const found = findNode(state, path);
  if (found === undefined) return missingPathError(state, path);
  // etcd names the root by an empty path here.
  if (found.isDirectory) return reject(V2ErrorCode.NotFile, path === '/' ? '' : path);
  const causes: string[] = [];
  if (prevValue.length > 0 && !found.value.equals(prevValue)) {
    causes.push(`[${prevValue} != ${found.value}]`);
  }
  if (prevIndex > 0 && found.modifiedIndex !== prevIndex) {
    causes.push(`[${prevIndex} != ${found.modifiedIndex}]`);
  }
  return causes.length === 0 ? found : reject(V2ErrorCode.CompareFailed, causes.join(' '));
}

function isEmpty(state: StoreState, directory: string): boolean {
  let isAny = false;
  scanLevel(state, directory, 1, () => {
    isAny = true;
    return false;
  });
  return !isAny;
}

/**
 * Records and delivers the event of a write. @param reported the new node, as the event reports it
 */
function emitEvent(
  { state, notifyChange }: TreeContext,
  request: V2WriteRequest,
  path: string,
  before: V2Record | undefined,
  reported: V2Record,
  action: V2Action,
): V2Event {
  const prevNode = before === undefined ? undefined : toResponseNode(state, path, before);
  const timeMs = state.v2.time.wallMs;
  // A creation is never a mere refresh: waiting clients have not seen the node yet.
  const isRefresh = request.isRefresh && action !== 'create';
  const event = {
    action,
    timeMs,
    node: toResponseNode(state, path, reported),
    prevNode,
    isRefresh,
  };
  addEvent(state, event);
  notifyChange(event, []);
  return event;
}

function expirationOf({ time, ttlSeconds }: V2WriteRequest): number {
  return ttlSeconds === undefined ? 0 : Math.max(1, time.clockMs + ttlSeconds * 1_000);
}

function reject(errorCode: V2ErrorCode, cause: string): V2Rejection {
  return { errorCode, cause };
}
