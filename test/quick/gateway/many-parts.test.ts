/** A request with too many parts is rejected while it is decoded. */

import t from 'tap';
import { JSON_PARTS_MAX } from '../../../include/gateway.ts';
import { TXN_PARTS_MAX } from '../../../include/kvstore.ts';
import { hasMoreParts } from '../../../src/base/json-parts.ts';
import { decode } from '../../../src/etcd/protobuf/decode.ts';
import { fromJson } from '../../../src/etcd/protobuf/json.ts';
import { TooManyPartsError } from '../../../src/etcd/protobuf/schema.ts';
import { RangeRequest, TxnRequest } from '../../../src/etcd/schema/kv.ts';
import { grpcCaller, jsonCaller } from '../../support/differential/auth/caller.ts';
import { startInProcess } from '../../support/gateway/in-process.ts';

const times = <T>(length: number, value: T): T[] => Array.from({ length }, () => value);

t.test('decoders count the elements of nested lists together', async (t) => {
  const text = '{"success":[{"request_txn":{"compare":[{},{}]}}]}';
  const bytes = Buffer.from([0x12, 6, 0x22, 4, 0x0a, 0, 0x0a, 0]);
  t.strictSame(decode(TxnRequest, bytes, 0, bytes.length, 3), fromJson(TxnRequest, text, 3));
  t.throws(() => decode(TxnRequest, bytes, 0, bytes.length, 2), TooManyPartsError);
  t.throws(() => fromJson(TxnRequest, text, 2), TooManyPartsError);
});

t.test('the largest transaction fits into the limit on JSON, with all its fields', async (t) => {
  const request_range = Object.fromEntries(RangeRequest.fields.map(({ name }) => [name, null]));
  const text = JSON.stringify({ success: times(TXN_PARTS_MAX, { request_range }) });
  t.notOk(hasMoreParts(text, JSON_PARTS_MAX));
});

t.test('gRPC and JSON reject long lists', async (t) => {
  const { port } = await startInProcess(t);
  for (const caller of [grpcCaller(port), jsonCaller(port)]) {
    t.teardown(() => caller.close());
    t.match(await caller.ask('/v3/kv/txn', { compare: times(TXN_PARTS_MAX + 1, {}) }), {
      error: 'etcdserver: too many operations in txn request',
      code: 3,
    });
    t.match(
      await caller.ask('/v3/cluster/member/add', { peerURLs: times(TXN_PARTS_MAX + 1, '') }),
      {
        error: 'kvorum: the request has more than 8192 list elements',
        code: 3,
      },
    );
  }
});

t.test('JSON of any shape is counted, and a wrong enum is only an error', async (t) => {
  const { port } = await startInProcess(t, { hasV2: true });
  const post = async (path: string, body: string): Promise<string> => {
    const init = { method: 'POST', body, headers: { 'content-type': 'application/json' } };
    const response = await fetch(`http://127.0.0.1:${port}${path}`, init);
    return `${response.status} ${await response.text()}`;
  };
  const list = `[${'[],'.repeat(JSON_PARTS_MAX)}[]]`;
  for (const body of [list, `{"unknown":${list}}`, '['.repeat(JSON_PARTS_MAX + 1)]) {
    t.match(await post('/v3/kv/range', body), /^400 .*more than 160000 JSON values/);
  }
  t.match(await post('/v2/members', list), /^413 .*more than 160000 values/);
  const deep = `${'['.repeat(50_000)}${']'.repeat(50_000)}`;
  for (const value of ['12345678901234567890', deep]) {
    t.match(await post('/v3/kv/range', `{"sort_order":${value}}`), /^400 .*unknown value/);
  }
});
