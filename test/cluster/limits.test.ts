/** etcd's limit and keepalive flags, as clients observe them. */

import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { connect } from 'node:net';
import t from 'tap';
import { createClient } from '../../src/client/create-client.ts';
import { startAsEtcd, urlOf } from '../support/conformance/servers.ts';
import { freePorts } from '../support/free-ports.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

t.setTimeout(120_000);

const PREFACE = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n';
const SETTINGS = Buffer.from([0, 0, 0, 4, 0, 0, 0, 0, 0]);

t.test('the limit and keepalive flags of etcd take effect', async (t) => {
  const { port: client } = await startAsEtcd(t, temporaryDirectory(t), [
    ...['--max-request-bytes=4000000', '--max-txn-ops=200', '--experimental-max-learners=1'],
    ...[
      '--max-concurrent-streams=7',
      '--grpc-keepalive-interval=400ms',
      '--grpc-keepalive-timeout=2s',
    ],
  ]);
  const others = await freePorts(2);
  const ask = async (path: string, body: object): Promise<string> => {
    const answer = await fetch(`${urlOf(client)}/v3/${path}`, {
      method: 'POST',
      body: JSON.stringify(body),
    });
    return answer.ok ? 'fine' : ((await answer.json()) as { message: string }).message;
  };
  const key = 'YQ==';

  const put = (bytes: number) =>
    ask('kv/put', { key, value: Buffer.alloc(bytes, 1).toString('base64') });
  t.equal(await put(3_999_000), 'fine');
  t.equal(await put(4_000_000), 'etcdserver: request is too large');
  const native = createClient({ endpoints: [`127.0.0.1:${client}`], requestBytesMax: 4_000_000 });
  t.ok(await native.put('a', Buffer.alloc(3_999_000)), 'a native client can use the limit too');
  await native.close();

  const txn = (count: number) => {
    const success = Array.from({ length: count }, () => ({ request_range: { key: 'Yg==' } }));
    return ask('kv/txn', { success });
  };
  t.equal(await txn(200), 'fine');
  t.equal(await txn(201), 'etcdserver: too many operations in txn request');

  const learners = others.map((port) => ({ peerURLs: [urlOf(port)], isLearner: true }));
  t.equal(await ask('cluster/member/add', learners[0]!), 'fine');
  const refused = await ask('cluster/member/add', learners[1]!);
  t.equal(refused, 'etcdserver: too many learner members in cluster');

  const session = connectHttp2(urlOf(client));
  const [settings] = await once(session, 'remoteSettings');
  t.equal(settings.maxConcurrentStreams, 7);
  const mute = connect(client, '127.0.0.1');
  mute.write(PREFACE);
  mute.write(SETTINGS);
  mute.resume();
  await once(mute, 'close');
  t.notOk(session.closed, 'a client that acknowledges pings stays connected');
  session.destroy();
});
