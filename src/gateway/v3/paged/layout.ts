/**
 * Lays a Range or Txn response out as fixed bytes with gaps, which the pairs of its ranges fill.
 */

import type { RangeRequest } from '../../../../include/kvstore.ts';
import type { RangeReply } from '../../../../include/rpc.ts';
import { encode, encodeFieldHead } from '../../../etcd/protobuf/encode.ts';
import { toJson } from '../../../etcd/protobuf/json.ts';
import { RangeResponse, ResponseOp, TxnResponse } from '../../../etcd/schema/kv.ts';
import { KeyValue } from '../../../etcd/schema/mvccpb.ts';
import { pairOf } from '../kv-responses.ts';

/** A page that has been measured: its request, and the length and CRC-32 of its encoded pairs. */
export type Page = {
  readonly request: RangeRequest;
  readonly length: number;
  /** Not computed for as long as the page is kept. */
  checksum: number;
};

/** The encoded pairs of one range, which need not be in memory. */
export type Gap = { readonly pages: readonly Page[]; readonly length: number };

/** A part of an encoded response. */
export type Part = Buffer | Gap;

/** A response whose ranges have no pairs yet. */
export type Outline = RangeResponse | TxnResponse;

/** The gaps of the ranges that have pairs, in the order of the response. */
export type Gaps = ReadonlyMap<RangeResponse, Gap>;

/** Returns the total bytes of parts. */
export function lengthOf(parts: readonly (Part | Page)[]): number {
  return parts.reduce((sum, { length }) => sum + length, 0);
}

/** Encodes a page's pairs: as protobuf if the node has done so, and otherwise as JSON. */
export function encodePage({ messages, kvs }: RangeReply, isLast: boolean): Buffer {
  if (messages !== undefined) return messages;
  return Buffer.from(kvs.map((kv) => toJson(KeyValue, pairOf(kv))).join() + (isLast ? '' : ','));
}

/** Lays a response out as protobuf. A range's pairs follow its other fields. */
export function protobufParts(outline: Outline, gaps: Gaps): Part[] {
  const pairsOf = (range: RangeResponse): Part[] => (gaps.has(range) ? [gaps.get(range)!] : []);
  if ('kvs' in outline) return [encode(RangeResponse, outline), ...pairsOf(outline)];
  const operations = outline.responses.flatMap(({ response_range: range }) => {
    const pairs = pairsOf(range!);
    const parts = [
      encodeFieldHead(ResponseOp, 'response_range', range!, lengthOf(pairs)),
      ...pairs,
    ];
    return [encodeFieldHead(TxnResponse, 'responses', [], lengthOf(parts)), ...parts];
  });
  return [encode(TxnResponse, { ...outline, responses: [] }), ...operations];
}

/** Lays a response out as JSON. An empty pair marks each gap. */
export function jsonParts(outline: Outline, gaps: Gaps): Part[] {
  for (const range of gaps.keys()) range.kvs = [KeyValue.create()];
  const text = 'kvs' in outline ? toJson(RangeResponse, outline) : toJson(TxnResponse, outline);
  const [first, ...rest] = text.split(/(?<="kvs":\[)\{\}/).map((each) => Buffer.from(each));
  return [first!, ...[...gaps.values()].flatMap((gap, slot) => [gap, rest[slot]!])];
}
