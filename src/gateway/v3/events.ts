/**
 * Events as etcd has them. Watches that see the same are told the same list of the node's: its
 * bytes are then written once for all of them.
 */

import { EventKind, type WatchEvent } from '../../../include/kvstore.ts';
import { encodeField } from '../protobuf/encode.ts';
import type { Event } from '../schema/mvccpb.ts';
import { WatchResponse } from '../schema/watch.ts';
import { pairOf } from './kv-responses.ts';

/** The list asked for last, and its bytes. Pins that one list. */
let last: { readonly events: readonly WatchEvent[]; readonly bytes: Buffer } | undefined;

/** The bytes of a node's list, as a field of WatchResponse: to be read only. */
export function encodeEvents(events: readonly WatchEvent[]): Buffer {
  if (last?.events !== events) {
    last = { events, bytes: encodeField(WatchResponse, 'events', eventsOf(events)) };
  }
  return last.bytes;
}

/** The events of a node's list. */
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
