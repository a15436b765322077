/** The spans that a collector receives from a node started with etcd's tracing flags. */

import { once } from 'node:events';
import { connect } from 'node:http2';
import t from 'tap';
import { startAsEtcd, urlOf } from '../../../support/conformance/servers.ts';
import { startCollector } from '../../../support/gateway/tracing/collector.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

t.setTimeout(120_000);

const TRACE = '0af7651916cd43dd8448eb211c80319c';
const PARENT = 'b7ad6b7169203331';

t.test('sampled calls are exported as children of the client span', async (t) => {
  const collector = await startCollector(t);
  const { port: client } = await startAsEtcd(t, temporaryDirectory(t), [
    ...[
      '--enable-distributed-tracing',
      `--distributed-tracing-address=127.0.0.1:${collector.port}`,
    ],
    ...['--distributed-tracing-instance-id=one', '--distributed-tracing-service-name=store'],
  ]);

  const ask = async (path: string, body: object, flags?: string): Promise<number> => {
    const headers = flags === undefined ? {} : { traceparent: `00-${TRACE}-${PARENT}-${flags}` };
    const answer = await fetch(`${urlOf(client)}/v3/${path}`, {
      ...{ method: 'POST', headers, body: JSON.stringify(body) },
    });
    await answer.text();
    return answer.status;
  };
  const key = 'YQ==';
  await ask('kv/put', { key, value: 'MQ==' });
  await ask('kv/put', { key, value: 'MQ==' }, '00');
  t.equal(await ask('kv/put', { key, value: 'MQ==' }, '01'), 200);

  // By gRPC, a range of the same key: field 1 is the key.
  const session = connect(urlOf(client));
  const call = session.request({
    ...{ ':method': 'POST', ':path': '/etcdserverpb.KV/Range', te: 'trailers' },
    ...{ 'content-type': 'application/grpc', traceparent: `00-${TRACE}-${PARENT}-01` },
  });
  call.end(Buffer.from([0, 0, 0, 0, 3, 0x0a, 1, 0x61]));
  await once(call.resume(), 'close');
  session.destroy();

  const spans = await collector.until(4);
  t.strictSame(spans.map(({ name }) => name).sort(), [
    ...['etcdserverpb.KV/Put', 'etcdserverpb.KV/Range', 'put', 'range'],
  ]);
  for (const [outer, inner, attributes] of [
    ['etcdserverpb.KV/Put', 'put', { key: 'a' }],
    ['etcdserverpb.KV/Range', 'range', { range_begin: 'a', limit: '0' }],
  ] as const) {
    const called = spans.find(({ name }) => name === outer)!;
    t.match(called, {
      traceId: TRACE,
      parentId: PARENT,
      attributes: { 'rpc.system': 'grpc', 'rpc.grpc.status_code': '0' },
      resource: { 'service.name': 'store', 'service.instance.id': 'one' },
      isError: false,
    });
    const asked = spans.find(({ name }) => name === inner);
    t.match(asked, { traceId: TRACE, parentId: called.id, attributes });
  }
});
