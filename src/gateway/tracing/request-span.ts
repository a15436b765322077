/** Builds the span name and attributes for a request, matching etcd's. */

import type { Attributes } from '@opentelemetry/api';
import type {
  CompactionRequest,
  Compare,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
} from '../../etcd/schema/kv.ts';
import type { LeaseGrantRequest, LeaseRevokeRequest } from '../../etcd/schema/lease.ts';

/** The name and attributes of a child of the call's span. */
export type RequestSpan = { readonly name: string; readonly attributes: Attributes };

/** Span builders by method name. */
const SPAN_BUILDERS: Readonly<Record<string, (request: never) => RequestSpan>> = {
  Range: (request: RangeRequest) => ({ name: 'range', attributes: rangeAttributes(request) }),
  RangeStream: (request: RangeRequest) => ({
    name: 'range_streaming',
    attributes: rangeAttributes(request),
  }),
  Put: ({ key }: PutRequest) => ({ name: 'put', attributes: { key: textOf(key) } }),
  DeleteRange: ({ key, range_end }: DeleteRangeRequest) => ({
    name: 'delete_range',
    attributes: { range_begin: textOf(key), range_end: textOf(range_end) },
  }),
  Txn: (request: TxnRequest) => ({ name: 'txn', attributes: txnAttributes(request) }),
  Compact: ({ physical, revision }: CompactionRequest) => ({
    name: 'compact',
    attributes: { is_physical: physical, rev: revision },
  }),
  LeaseGrant: ({ ID, TTL }: LeaseGrantRequest) => ({
    name: 'lease_grant',
    attributes: { id: String(ID), ttl: TTL },
  }),
  LeaseRevoke: ({ ID }: LeaseRevokeRequest) => ({
    name: 'lease_revoke',
    attributes: { id: String(ID) },
  }),
};

/**
 * Describes a request's span, or returns undefined if it has none.
 * @param method the method name without its service
 */
export function requestSpanOf(method: string, request: unknown): RequestSpan | undefined {
  return SPAN_BUILDERS[method]?.(request as never);
}

function rangeAttributes(request: RangeRequest): Attributes {
  return {
    range_begin: textOf(request.key),
    range_end: textOf(request.range_end),
    rev: request.revision,
    limit: request.limit,
    count_only: request.count_only,
    keys_only: request.keys_only,
  };
}

function txnAttributes({ compare, success, failure }: TxnRequest): Attributes {
  const [first] = success;
  const isRead = [...success, ...failure].every((op) => op.request_range !== undefined);
  return {
    compare_first_key: compareKey(compare[0]),
    success_first_key: keyOf(first),
    success_first_type: typeOf(first),
    compare_len: compare.length,
    success_len: success.length,
    failure_len: failure.length,
    read_only: isRead,
  };
}

function compareKey(compare: Compare | undefined): string {
  return compare === undefined ? '' : textOf(compare.key);
}

function keyOf(op: RequestOp | undefined): string {
  const request = op?.request_put ?? op?.request_range ?? op?.request_delete_range;
  return request === undefined ? '' : textOf(request.key);
}

function typeOf(op: RequestOp | undefined): string {
  if (op?.request_put !== undefined) return 'put';
  if (op?.request_range !== undefined) return 'range';
  if (op?.request_delete_range !== undefined) return 'delete_range';
  return op === undefined ? '' : 'txn';
}

function textOf(bytes: Buffer): string {
  return bytes.toString('utf8');
}
