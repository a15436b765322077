import t from 'tap';
import { decode } from '../../../src/etcd/protobuf/decode.ts';
import { encode } from '../../../src/etcd/protobuf/encode.ts';
import { KVService, RangeRequest, RangeStreamResponse } from '../../../src/etcd/schema/kv.ts';
import { STREAM_PAGE_BYTES, STREAM_PAGE_PAIRS_MAX } from '../../../src/gateway/v3/range-stream.ts';
import { envelope, GrpcClient } from '../../conformance/grpc-client.ts';
import { startInProcess } from '../in-process.ts';

const PAGE_KEYS = 4;
const KEY_COUNT = 3 * PAGE_KEYS + 1;
const ALL = { key: Buffer.from('k/'), range_end: Buffer.from('k0') };

async function start(t) {
  const { port, client, member } = await startInProcess(t);
  const grpc = new GrpcClient(`127.0.0.1:${port}`);
  t.teardown(() => grpc.close());
  for (let number = 10; number < 10 + KEY_COUNT; number += 1) {
    const key = `k/${number}`;
    await client.put(key, Buffer.alloc(STREAM_PAGE_BYTES / PAGE_KEYS - key.length, number));
  }
  const stream = async (request) => {
    const body = envelope(encode(RangeRequest, { ...RangeRequest.create(), ...request }));
    const { code, message, messages } = await grpc.ask('/etcdserverpb.KV/RangeStream', body);
    t.equal(code, '0', message);
    return messages.map((each) => decode(RangeStreamResponse, each, 0, each.length).range_response);
  };
  return { grpc, member, stream };
}

t.test('the pages of a RangeStream add up to the response of Range', async (t) => {
  const { grpc, stream } = await start(t);
  const cases = [
    [{}, [4, 4, 4, 1]],
    [{ limit: -1 }, [4, 4, 4, 1]],
    [{ limit: 1 }, [1]],
    [{ limit: 4 }, [4]],
    [{ limit: 5 }, [4, 1]],
    [{ limit: 12 }, [4, 4, 4]],
    [{ limit: 13 }, [4, 4, 4, 1]],
    [{ limit: 14, serializable: true }, [4, 4, 4, 1]],
    [{ revision: 9 }, [4, 4]],
    [{ keys_only: true }, [13]],
    [{ count_only: true }, [0]],
    [{ key: Buffer.from('k/3') }, [0]],
    [{ key: Buffer.from('k/11'), range_end: Buffer.alloc(0) }, [1]],
  ];
  for (const [fields, sizes] of cases) {
    const request = { ...ALL, ...fields };
    const pages = await stream(request);
    const whole = await grpc.call(KVService.Range, request);
    const joined = { ...pages.at(-1), kvs: pages.flatMap(({ kvs }) => kvs) };
    const { response } = KVService.Range;
    t.ok(encode(response, joined).equals(encode(response, whole)), JSON.stringify(fields));
    t.strictSame(
      pages.map(({ kvs }) => kvs.length),
      sizes,
    );
    t.ok(pages.slice(0, -1).every(({ header, more, count }) => !header && !more && !count));
  }
});

t.test('a page of small pairs ends at the limit on their number', async (t) => {
  const { grpc, stream } = await start(t);
  const BATCH = 128;
  const count = STREAM_PAGE_PAIRS_MAX + BATCH;
  for (let from = 0; from < count; from += BATCH) {
    const success = Array.from({ length: BATCH }, (_, slot) => ({
      request_put: { key: Buffer.from(`s/${from + slot}`) },
    }));
    await grpc.call(KVService.Txn, { success });
  }
  const pages = await stream({ key: Buffer.from('s/'), range_end: Buffer.from('s0') });
  t.match(pages, [
    { kvs: { length: STREAM_PAGE_PAIRS_MAX }, more: false },
    { kvs: { length: BATCH }, more: false, count },
  ]);
});

t.test('only the first page waits for a read index, and the node encodes all pairs', async (t) => {
  const { member, stream } = await start(t);
  const linearizable = t.capture(member.reads, 'add', member.reads.add);
  const local = t.capture(member.readServer, 'serveLocal', member.readServer.serveLocal);
  await stream(ALL);
  const encodings = (calls) =>
    calls()
      .map(({ args: [{ request }] }) => request.body)
      .filter((body) => body?.pageBytes > 0)
      .map(({ asMessages }) => asMessages);
  t.strictSame(encodings(linearizable), [true]);
  t.strictSame(encodings(local), [true, true, true]);
});
