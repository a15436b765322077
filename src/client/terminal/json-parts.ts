/**
 * Response headers and key-value pairs as etcdctl's Go JSON encoder prints them. One exception: the
 * node ID is always present, because 0 is a valid node ID in kvorum.
 */

import type { KeyValue } from '../../../include/kvstore.ts';
import type { ReplyHeader } from '../../../include/rpc.ts';
import { type Json, unlessEmpty } from './json.ts';

/** Returns the JSON fields of a response header. */
export function headerJson(reply: ReplyHeader) {
  return {
    cluster_id: unlessEmpty(reply.clusterId),
    member_id: reply.nodeId,
    revision: unlessEmpty(reply.revision),
    raft_term: unlessEmpty(reply.term),
  };
}

/** Returns the JSON for a key-value pair, omitting zero-valued fields. */
export function pairJson(each: KeyValue): Json {
  return {
    key: unlessEmpty(each.key),
    create_revision: unlessEmpty(each.createRevision),
    mod_revision: unlessEmpty(each.modRevision),
    version: unlessEmpty(each.version),
    value: unlessEmpty(each.value),
    lease: unlessEmpty(each.lease),
  };
}
