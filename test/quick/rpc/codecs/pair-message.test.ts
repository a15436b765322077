import t from 'tap';
import type { KeyValue } from '../../../../include/kvstore.ts';
import { createRandom } from '../../../../src/base/random.ts';
import { encode } from '../../../../src/etcd/protobuf/encode.ts';
import { RangeResponse } from '../../../../src/etcd/schema/kv.ts';
import { rangeResponse } from '../../../../src/gateway/v3/kv-responses.ts';
import { putPairMessage } from '../../../../src/rpc/codecs/pair-message.ts';
import { frameOf } from '../../../support/rpc/frames.ts';

const random = createRandom(1);

/** Counters of every length, on both sides of where one more byte is needed. */
const COUNTERS = [0, 1, 127, 128, 16_383, 16_384, 2 ** 31, 2 ** 32, 2 ** 35 - 1, 2 ** 53 - 1];
const LEASES = [0n, 1n, 127n, 128n, 2n ** 40n, 2n ** 62n, 2n ** 63n - 1n, -1n, -(2n ** 63n)];
const SIZES = [0, 1, 127, 128, 20_000];

const oneOf = <T>(values: readonly T[]): T => values[random.below(values.length)]!;

t.test('a pair is encoded to the same bytes as by the protobuf codec', async (t) => {
  for (let round = 0; round < 500; round += 1) {
    const kv: KeyValue = {
      key: Buffer.alloc(oneOf(SIZES), 'k'),
      value: Buffer.alloc(oneOf(SIZES), 'v'),
      createRevision: oneOf(COUNTERS),
      modRevision: oneOf(COUNTERS),
      version: oneOf(COUNTERS),
      lease: oneOf(LEASES),
    };
    const { body } = frameOf((writer) => {
      writer.begin(1, 1);
      putPairMessage(writer, kv);
      writer.end();
    });
    const response = rangeResponse(undefined, { kvs: [kv], more: false, count: 0 });
    if (!t.ok(body.equals(encode(RangeResponse, response)), `round ${round}`)) break;
  }
});
