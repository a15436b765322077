/**
 * Response headers and key-value pairs as etcdctl's Go JSON encoder prints them. One exception: the
 * node ID is always present, because 0 is a valid node ID in kvorum.
 */

import type { KeyValue } from '../../../include/kvstore.ts';
import type { ReplyHeader } from '../../../include/rpc.ts';
import { type Json, omitEmpty } from '../../base/go-json.ts';

/** Returns the JSON fields of a response header. */
export function headerJson(reply: ReplyHeader) {
  return {
    cluster_id: omitEmpty(reply.clusterId),
    member_id: reply.nodeId,
    revision: omitEmpty(reply.revision),
    raft_term: omitEmpty(reply.term),
  };
}

/** Returns the JSON for a key-value pair, omitting zero-valued fields. */
export function pairJson(each: KeyValue): Json {
  return {
    key: omitEmpty(each.key),
    create_revision: omitEmpty(each.createRevision),
    mod_revision: omitEmpty(each.modRevision),
    version: omitEmpty(each.version),
    value: omitEmpty(each.value),
    lease: omitEmpty(each.lease),
  };
}
