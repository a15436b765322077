/** A member that has lost its leader and its quorum responds as etcd does. */

import { connect } from 'node:http2';
import t from 'tap';
import { encode } from '../../../src/etcd/protobuf/encode.ts';
import { PutRequest, RangeRequest } from '../../../src/etcd/schema/kv.ts';
import { WatchCreateRequest, WatchRequest } from '../../../src/etcd/schema/watch.ts';
import { envelope, GrpcClient } from '../../support/conformance/grpc-client.ts';
import { startGateways } from '../../support/conformance/servers.ts';
import { until } from '../../support/wait.ts';

const KV = '/etcdserverpb.KV';
const key = Buffer.from('a');

t.setTimeout(240_000);

t.test('without a leader, hasleader calls fail and other calls wait', async (t) => {
  const { cluster, clientEndpoints } = await startGateways(t, 3);
  const endpoint = clientEndpoints[0] ?? '';
  const grpc = new GrpcClient(endpoint);
  const range = (isLocal: boolean): Buffer =>
    envelope(encode(RangeRequest, { ...RangeRequest.create(), key, serializable: isLocal }));
  const put = envelope(encode(PutRequest, { ...PutRequest.create(), key, value: key }));
  t.equal((await grpc.ask(`${KV}/Put`, put)).code, '0');

  const session = connect(`http://${endpoint}`);
  session.on('error', () => undefined);
  t.teardown(() => {
    session.destroy();
    grpc.close();
  });
  const watch = (headers: Record<string, string>) => {
    const stream = session.request({
      ...{ ':method': 'POST', ':path': '/etcdserverpb.Watch/Watch', te: 'trailers' },
      ...{ 'content-type': 'application/grpc' },
      ...headers,
    });
    stream.on('error', () => undefined);
    const create_request = { ...WatchCreateRequest.create(), key };
    stream.write(envelope(encode(WatchRequest, { ...WatchRequest.create(), create_request })));
    const created = new Promise((resolve) => stream.once('data', resolve));
    const ended = new Promise<unknown>((resolve) => {
      stream.once('trailers', (trailers) => resolve(trailers['grpc-status']));
    });
    return { stream, created, ended };
  };
  const patient = watch({});
  const demanding = watch({ hasleader: 'true' });
  await Promise.all([patient.created, demanding.created]);
  await Promise.all([cluster.kill(1), cluster.kill(2)]);

  t.equal(await demanding.ended, '14', 'the stream ends by itself');
  // The node may not have noticed yet.
  const { code, message } = await until(async () => {
    const told = await grpc.ask(`${KV}/Range`, range(true), { hasleader: 'true' });
    return told.code !== '0' && told;
  });
  t.equal(code, '14');
  t.equal(message, 'etcdserver: no leader');
  t.equal((await grpc.ask(`${KV}/Range`, range(true))).code, '0', 'a local read needs no leader');
  const [late, later] = await Promise.all([
    grpc.ask(`${KV}/Put`, put),
    grpc.ask(`${KV}/Range`, range(false), { 'grpc-timeout': '300m' }),
  ]);
  t.equal(late.code, '14');
  t.match(late.message, /^etcdserver: request timed out/);
  t.equal(later.code, '4');
  t.notOk(patient.stream.closed, 'a call that does not require a leader keeps waiting');

  await Promise.all([cluster.start(1), cluster.start(2)]);
  const told = new Promise((resolve) => patient.stream.once('data', resolve));
  await until(async () => (await grpc.ask(`${KV}/Put`, put)).code === '0');
  await told;
});
