/**
 * Tracks the clients that wait for events in the tree of etcd's v2 API (v2 watches).
 *
 * Waits are indexed by path. An event notifies the waits at its own path, and the recursive waits
 * at its ancestors. Removing a directory also notifies the waits at its descendants. The cost of
 * finding the waits thus depends on the path's depth, not on the number of waits.
 *
 * As in etcd, events of hidden nodes are not delivered to waits on their ancestors. Unlike in etcd,
 * this also applies to events from the history.
 */

import {
  V2_WAITS_MAX,
  V2ErrorCode,
  type V2Event,
  type V2Response,
  type V2Waiter,
  type V2WaitRequest,
  WATCH_BATCH_BYTES,
} from '../../../include/kvstore.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import type { StoreState } from '../state/store-state.ts';
import { eventAt, type RetainedEvent } from '../state/v2-history.ts';
import { parentOf } from './tree.ts';

/** A waiting client and its request. */
type Waiting = { readonly waiter: V2Waiter; readonly request: V2WaitRequest };

/** The waits of one store. */
export class V2Waits {
  readonly #state: () => StoreState;
  readonly #byWaiter: Map<V2Waiter, Waiting> = new Map();
  readonly #byPath: Map<string, Set<Waiting>> = new Map();

  /** @param state returns the store's current state */
  constructor(state: () => StoreState) {
    this.#state = state;
  }

  /** The number of waiting clients. */
  get count(): number {
    return this.#byWaiter.size;
  }

  /** As V2Tree.wait. */
  add(request: V2WaitRequest, waiter: V2Waiter | undefined): V2Response | ErrorCode {
    const response = findEvents(this.#state(), request);
    const hasResponse = response.refusal !== undefined || response.events.length > 0;
    if (hasResponse || waiter === undefined) return response;
    if (this.count >= V2_WAITS_MAX) return ErrorCode.TooManyWatches;
    const { path, isRecursive, eventsMax } = request;
    const fromIndex = request.fromIndex || response.index + 1;
    this.#register({ waiter, request: { path, isRecursive, fromIndex, eventsMax } });
    return response;
  }

  /** Removes a client's wait. */
  remove(waiter: V2Waiter): void {
    const waiting = this.#byWaiter.get(waiter);
    if (waiting === undefined) return;
    this.#byWaiter.delete(waiter);
    const { path } = waiting.request;
    const siblings = this.#byPath.get(path);
    siblings?.delete(waiting);
    if (siblings?.size === 0) this.#byPath.delete(path);
  }

  /** Returns whether a client waits at exactly this path. */
  has(path: string): boolean {
    return this.#byPath.has(path);
  }

  /** Delivers an event to matching waits. @param removed the paths removed with a directory */
  notify(event: V2Event, removed: readonly string[]): void {
    if (event.isRefresh || this.count === 0) return;
    const { key, modifiedIndex } = event.node;
    const matched: Waiting[] = [];
    const take = (path: string, matches: (request: V2WaitRequest) => boolean): void => {
      for (const waiting of this.#byPath.get(path) ?? []) {
        const { request } = waiting;
        if (request.fromIndex <= modifiedIndex && matches(request)) matched.push(waiting);
      }
    };
    for (let path = key; ; path = parentOf(path)) {
      take(path, (request) => coversKey(request, key));
      if (path === '/') break;
    }
    for (const path of removed) take(path, () => true);
    for (const { waiter } of matched) this.#respond(waiter, [event]);
  }

  /** Call this after a snapshot install. Sends each wait its missed events, or WatcherCleared. */
  replaced(): void {
    const state = this.#state();
    for (const { waiter, request } of [...this.#byWaiter.values()]) {
      if (request.fromIndex > state.v2.index) continue;
      const response = findEvents(state, request);
      if (response.refusal === undefined && response.events.length === 0) continue;
      this.remove(waiter);
      const refusal = response.refusal && { errorCode: V2ErrorCode.WatcherCleared, cause: '' };
      waiter.onResponse({ ...response, refusal });
    }
  }

  #register(waiting: Waiting): void {
    const { waiter, request } = waiting;
    this.#byWaiter.set(waiter, waiting);
    this.#byPath.getOrInsertComputed(request.path, () => new Set()).add(waiting);
  }

  #respond(waiter: V2Waiter, events: readonly V2Event[]): void {
    this.remove(waiter);
    const { v2, applied } = this.#state();
    const logIndex = v2.removal?.logIndex ?? applied.index + 1;
    waiter.onResponse({ index: v2.index, logIndex, refusal: undefined, events });
  }
}

/** Returns the matching events in the history, starting at the request's `fromIndex`. */
function findEvents(state: StoreState, request: V2WaitRequest): V2Response {
  const { v2, applied } = state;
  const head = { index: v2.index, logIndex: applied.index };
  const { fromIndex, eventsMax } = request;
  if (fromIndex === 0) return { ...head, refusal: undefined, events: [] };
  if (fromIndex < v2.oldestIndex) {
    const cause = `the requested history has been cleared [${v2.oldestIndex}/${fromIndex}]`;
    return { ...head, refusal: { errorCode: V2ErrorCode.EventIndexCleared, cause }, events: [] };
  }
  const events: V2Event[] = [];
  // The response does not wait for room as a read's does, so it is as small as a watch's batch.
  let leftBytes = Math.min(WATCH_BATCH_BYTES, state.limits.responseBytesMax);
  for (let index = fromIndex; index <= v2.index && events.length < eventsMax; index += 1) {
    const retained = v2.retained.get(index);
    if (retained === undefined || !matches(request, retained)) continue;
    leftBytes -= retained.sizeBytes;
    if (leftBytes < 0 && events.length > 0) break;
    events.push(eventAt(state, index));
  }
  return { ...head, refusal: undefined, events };
}

/** Returns whether a past event matches a wait, or removed an ancestor of the wait's path. */
function matches(
  request: V2WaitRequest,
  { key, isRefresh, isDirectoryRemoved }: RetainedEvent,
): boolean {
  if (isRefresh) return false;
  return coversKey(request, key) || (isDirectoryRemoved && request.path.startsWith(`${key}/`));
}

/** Returns whether a wait covers the node at `key`. */
function coversKey({ path, isRecursive }: V2WaitRequest, key: string): boolean {
  if (path === key) return true;
  const prefix = path === '/' ? path : `${path}/`;
  return isRecursive && key.startsWith(prefix) && !key.includes('/_', prefix.length - 1);
}
