/** The protobuf and JSON codecs: known encodings, round trips and truncated input. */

import { spawnSync } from 'node:child_process';
import { resolve } from 'node:path';
import t from 'tap';
import { createRandom } from '../../../../src/base/random.ts';
import { decode } from '../../../../src/etcd/protobuf/decode.ts';
import { encode, encodeField, encodeFieldHead } from '../../../../src/etcd/protobuf/encode.ts';
import { fromJson, JsonError, toJson, toJsonPieces } from '../../../../src/etcd/protobuf/json.ts';
import { ProtobufError } from '../../../../src/etcd/protobuf/wire.ts';
import {
  Compare,
  PutRequest,
  RangeRequest,
  RangeResponse,
  RangeStreamResponse,
  RequestOp,
  TxnRequest,
} from '../../../../src/etcd/schema/kv.ts';
import { HashKVResponse } from '../../../../src/etcd/schema/maintenance.ts';
import { WatchCreateRequest, WatchResponse } from '../../../../src/etcd/schema/watch.ts';
import { drawMessage, MESSAGE_TYPES } from '../../../support/etcd/protobuf/draw-messages.ts';

/** Tags of TxnRequest.success and RequestOp.request_txn. */
const SUCCESS_TAG = 0x12;
const REQUEST_TXN_TAG = 0x22;

const hex = (text: string): Buffer => Buffer.from(text.replaceAll(' ', ''), 'hex');

t.test('known messages encode to the expected bytes', async (t) => {
  const put = { ...PutRequest.create(), key: Buffer.from('a'), value: Buffer.from('bc') };
  t.equal(encode(PutRequest, put).toString('hex'), '0a0161 12026263'.replaceAll(' ', ''));
  t.equal(
    encode(PutRequest, { ...put, lease: -1n })
      .toString('hex')
      .slice(14),
    `18${'ff'.repeat(9)}01`,
  );
  const range = { ...RangeRequest.create(), limit: 300, revision: -2, serializable: true };
  t.equal(
    encode(RangeRequest, range).toString('hex'),
    `18ac02 20fe${'ff'.repeat(8)}01 3801`.replaceAll(' ', ''),
  );
  const watch = { ...WatchCreateRequest.create(), filters: [0, 1] };
  t.equal(encode(WatchCreateRequest, watch).toString('hex'), '2a020001');
});

t.test('an encoded message has its headroom and survives later encodes', async (t) => {
  const put = PutRequest.create();
  const sizes = [1, 5_000_000, 300, 20_000, 600_000, 600_000, 70_000];
  const messages = sizes.map((size, fill) => ({ ...put, value: Buffer.alloc(size, fill) }));
  const written = messages.map((message) => encode(PutRequest, message, 5).fill(0xff, 0, 5));
  for (const [slot, message] of messages.entries()) {
    const bytes = written[slot]!;
    t.ok(decode(PutRequest, bytes, 5, bytes.length).value.equals(message.value), `${sizes[slot]}`);
  }
});

t.test('a separately encoded repeated field can be appended to a message', async (t) => {
  const random = createRandom(5);
  for (let round = 0; round < 50; round += 1) {
    const message = drawMessage(WatchResponse, random) as WatchResponse;
    const list = encodeField(WatchResponse, 'events', message.events, round ** 3);
    const rest = encode(WatchResponse, { ...message, events: [] });
    // The list is the last field, so the encodings are byte-identical.
    if (!t.ok(Buffer.concat([rest, list]).equals(encode(WatchResponse, message)))) break;
  }
});

t.test('encoded fields can be appended to the head of a nested message', async (t) => {
  const random = createRandom(6);
  for (let round = 0; round < 50; round += 1) {
    const inner = drawMessage(RangeResponse, random) as RangeResponse;
    const list = encodeField(RangeResponse, 'kvs', inner.kvs);
    const rest = { ...inner, kvs: [] };
    const head = encodeFieldHead(RangeStreamResponse, 'range_response', rest, list.length);
    const bytes = Buffer.concat([head, list]);
    const { range_response } = decode(RangeStreamResponse, bytes, 0, bytes.length);
    if (!t.ok(encode(RangeResponse, range_response).equals(encode(RangeResponse, inner)))) break;
  }
});

t.test('a oneof member is encoded even if it is zero', async (t) => {
  for (const member of [{ lease: 0n }, { version: 0 }, { value: Buffer.alloc(0) }]) {
    const compare = { ...Compare.create(), ...member };
    const bytes = encode(Compare, compare);
    t.equal(bytes.length, 2);
    t.strictSame(decode(Compare, bytes, 0, bytes.length), compare);
    t.strictSame(fromJson(Compare, toJson(Compare, compare)), compare);
  }
});

t.test('random messages round-trip through protobuf and JSON', async (t) => {
  const random = createRandom(7);
  for (const type of MESSAGE_TYPES) {
    for (let round = 0; round < 200; round += 1) {
      const message = drawMessage(type, random);
      const bytes = encode(type, message);
      t.strictSame(decode(type, bytes, 0, bytes.length), message, type.name);
      t.strictSame(fromJson(type, toJson(type, message)), message, `${type.name} as JSON`);
    }
  }
});

t.test('a message truncated at any byte decodes or throws ProtobufError', async (t) => {
  const random = createRandom(3);
  const bytes = encode(TxnRequest, drawMessage(TxnRequest, random) as TxnRequest);
  for (let end = 0; end < bytes.length; end += 1) {
    try {
      decode(TxnRequest, bytes, 0, end);
    } catch (error) {
      t.ok(error instanceof ProtobufError, String(error));
    }
  }
});

t.test('random bytes either decode or throw ProtobufError', async (t) => {
  const random = createRandom(11);
  for (let round = 0; round < 5_000; round += 1) {
    const bytes = Buffer.from(Array.from({ length: random.below(60) }, () => random.below(256)));
    try {
      decode(TxnRequest, bytes, 0, bytes.length);
    } catch (error) {
      if (!(error instanceof ProtobufError)) t.fail(String(error));
    }
  }
});

const refused: readonly (readonly [name: string, bytes: string, why: string])[] = [
  ['a varint of eleven bytes', `18${'ff'.repeat(10)}01`, 'proto: integer overflow'],
  ['a length beyond the end', '0aff01', 'unexpected EOF'],
  ['a negative length', `0a${'ff'.repeat(9)}01`, 'proto: negative length'],
  ['bytes where a number is expected', '180161', 'unexpected EOF'],
  ['a number where bytes are expected', '0801', 'proto: wrong wireType = 0 for field Key'],
  ['a field without a number', '0001', 'illegal tag 0'],
  ['an unknown wire type', '7f', 'illegal wireType 7'],
  ['a group that never ends', '7b', 'unexpected EOF'],
];
for (const [name, bytes, why] of refused) {
  t.test(`${name} is rejected`, async (t) => {
    const buffer = hex(bytes);
    t.throws(() => decode(PutRequest, buffer, 0, buffer.length), { message: new RegExp(why) });
  });
}

t.test('messages nested too deeply are rejected', async (t) => {
  let bytes: Buffer = Buffer.alloc(0);
  for (let depth = 0; depth < 60; depth += 1) {
    bytes = sized(SUCCESS_TAG, sized(REQUEST_TXN_TAG, bytes));
  }
  t.throws(() => decode(TxnRequest, bytes, 0, bytes.length), { message: /recursion depth/ });
});

function sized(tag: number, bytes: Buffer): Buffer {
  const length: number[] = [];
  let rest = bytes.length;
  for (; rest >= 0x80; rest >>>= 7) length.push((rest & 0x7f) | 0x80);
  return Buffer.concat([Buffer.from([tag, ...length, rest]), bytes]);
}

t.test('unknown fields of every wire type are skipped', async (t) => {
  const buffer = hex(
    '0a0161 a00601 a1060102030405060708 a50601020304 a206020a0b a306 0801 a406 120162',
  );
  const put = decode(PutRequest, buffer, 0, buffer.length);
  t.equal(put.key.toString(), 'a');
  t.equal(put.value.toString(), 'b');
});

t.test('the last member of a oneof wins', async (t) => {
  const both = Buffer.concat([
    encode(RequestOp, { ...RequestOp.create(), request_range: RangeRequest.create() }),
    encode(RequestOp, { ...RequestOp.create(), request_put: PutRequest.create() }),
  ]);
  const op = decode(RequestOp, both, 0, both.length);
  t.equal(op.request_range, undefined);
  t.strictSame(op.request_put, PutRequest.create());
});

t.test('numbers are clamped to the safe integer range', async (t) => {
  const most = hex('20ffffffffffffffff7f');
  t.equal(decode(RangeRequest, most, 0, most.length).revision, Number.MAX_SAFE_INTEGER);
  const least = hex('2080808080808080808001');
  t.equal(decode(RangeRequest, least, 0, least.length).revision, Number.MIN_SAFE_INTEGER);
  const text = '{"revision":9223372036854775807,"limit":"-9223372036854775808"}';
  const { revision, limit } = fromJson(RangeRequest, text);
  t.equal(revision, Number.MAX_SAFE_INTEGER);
  t.equal(limit, Number.MIN_SAFE_INTEGER);
});

t.test('JSON that does not match the message type is rejected', async (t) => {
  const texts = [
    ...['[', '[]', '1', '"a"', 'true', '{"key":1}', '{"key":"a"}', '{"key":["YQ=="]}'],
    ...['{"limit":1.5}', '{"limit":true}', '{"limit":"9223372036854775808"}', '{"limit":"x"}'],
    ...[
      '{"sort_order":"UP"}',
      '{"sort_order":1.5}',
      '{"serializable":1}',
      '{"serializable":"true"}',
    ],
  ];
  for (const text of texts) t.throws(() => fromJson(RangeRequest, text), JsonError, text);
  t.throws(() => fromJson(TxnRequest, '{"success":{}}'), JsonError);
  t.throws(() => fromJson(HashKVResponse, '{"hash":-1}'), JsonError);
});

t.test('the generated schema tables match proto/', async (t) => {
  const script = resolve(import.meta.dirname, '../../../../scripts/schema/main.ts');
  const { status, stdout } = spawnSync(process.execPath, [script, '--check'], { encoding: 'utf8' });
  t.equal(status, 0, stdout);
});

t.test('bytes fields accept only valid base64, of any length', async (t) => {
  const read = (value: string) => fromJson(PutRequest, JSON.stringify({ value })).value.length;
  const fine = ['', 'AA', 'AA=', 'AA==', 'AAA', 'AAA=', 'AAA==', 'AAAA', '+/_-AA==', 'AAAAAAA='];
  for (const text of fine)
    t.equal(read(text), Math.floor((text.replaceAll('=', '').length * 3) / 4));
  for (const text of ['A', 'A===', 'AAAA=', 'AA===', 'AA=A', 'AAAAA', 'A A', 'AA\n']) {
    t.throws(() => read(text), { message: 'illegal base64 data in value' }, text);
  }
  t.equal(read('A'.repeat(8 * 1024 * 1024)), 6 * 1024 * 1024);
});

t.test('a large message is written as JSON in pieces, which add up to the same text', async (t) => {
  const kv = { key: 'aw==', value: Buffer.alloc(30_000).toString('base64') };
  const response = fromJson(RangeResponse, JSON.stringify({ kvs: Array(10).fill(kv), count: 10 }));
  const pieces = toJsonPieces(RangeResponse, response);
  t.ok(typeof pieces !== 'string' && pieces.length >= 5);
  t.ok([pieces].flat().join('') === toJson(RangeResponse, response));
});
