/**
 * Converts watch events to etcd's format. Watches that match the same events receive the same list
 * object from the node, so it is encoded once for all of them.
 */

import { EventKind, type WatchEvent } from '../../../include/kvstore.ts';
import { encodeField } from '../../etcd/protobuf/encode.ts';
import type { Event } from '../../etcd/schema/mvccpb.ts';
import { WatchResponse } from '../../etcd/schema/watch.ts';
import { pairOf } from './kv-responses.ts';

/** Cache of the last list and its encoding. It keeps that one list in memory. */
let last: { readonly events: readonly WatchEvent[]; readonly bytes: Buffer } | undefined;

/** Encodes events as a field of WatchResponse. The result is shared and must not be modified. */
export function encodeEvents(events: readonly WatchEvent[]): Buffer {
  if (last?.events !== events) {
    last = { events, bytes: encodeField(WatchResponse, 'events', eventsOf(events)) };
  }
  return last.bytes;
}

/** Converts a node's events to etcd's. */
export function eventsOf(events: readonly WatchEvent[]): Event[] {
  return events.map(eventOf);
}

function eventOf({ kind, kv, prevKv }: WatchEvent): Event {
  return {
    type: kind === EventKind.Delete ? 1 : 0,
    kv: pairOf(kv),
    prev_kv: prevKv === undefined ? undefined : pairOf(prevKv),
  };
}
