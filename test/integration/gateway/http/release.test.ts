/** The JSON gateway behaves like the etcd release that it reports, and describes its API. */

import { Validator } from '@seriousme/openapi-schema-validator';
import t, { type Test } from 'tap';
import { etcdRelease } from '../../../../include/gateway.ts';
import { PROTOCOL_VERSION } from '../../../../include/rpc.ts';
import { startInProcess } from '../../../support/gateway/in-process.ts';
import { until } from '../../../support/wait.ts';

type Answer = { readonly status: number; readonly body: unknown };

/** Calls a gateway that emulates an etcd release. A non-JSON response is returned as text. */
async function openRelease(t: Test, version: string) {
  const release = etcdRelease(version);
  t.ok(release, `${version} is a release`);
  const { port } = await startInProcess(t, { release });
  return async (path: string, body?: object): Promise<Answer> => {
    const call = { method: 'POST', headers: IN_TIME, body: JSON.stringify(body) };
    const init = body === undefined ? {} : call;
    const reply = await fetch(`http://127.0.0.1:${port}${path}`, init);
    const text = await reply.text();
    const isJson = reply.headers.get('content-type') === 'application/json';
    return { status: reply.status, body: isJson ? JSON.parse(text) : text };
  };
}

/** A deadline that ends blocking calls, and is long enough for all others. */
const IN_TIME = { 'grpc-timeout': '2S' };

const NO_KEY = 'etcdserver: key is not provided';

t.test('a gateway that claims 3.6 sends the error fields of 3.6 and the older ones', async (t) => {
  const ask = await openRelease(t, '3.6.0');
  t.strictSame(await ask('/v3/kv/put', {}), {
    status: 400,
    body: { error: NO_KEY, code: 3, message: NO_KEY },
  });
  const notFound = { error: 'Not Found', code: 5, message: 'Not Found' };
  t.strictSame(await ask('/v3/nothing', {}), { status: 404, body: notFound });
  const notAllowed = { error: 'Method Not Allowed', code: 12, message: 'Method Not Allowed' };
  t.strictSame(await ask('/v3/kv/put'), { status: 501, body: notAllowed });
  t.strictSame(await ask('/nothing'), { status: 404, body: '404 page not found\n' });
  const older = { grpc_code: 4, http_code: 504, http_status: 'Gateway Timeout' };
  const late = { error: { code: 4, message: 'context deadline exceeded', ...older } };
  t.strictSame(await ask('/v3/election/observe', {}), { status: 504, body: late });
});

t.test('a gateway that claims 3.5 sends the errors and versions of 3.5', async (t) => {
  const ask = await openRelease(t, '3.5.21');
  const told = { error: NO_KEY, message: NO_KEY, code: 3 };
  t.strictSame(await ask('/v3/kv/put', {}), { status: 400, body: told });
  t.strictSame(await ask('/v3/nothing', {}), { status: 404, body: 'Not Found\n' });
  t.strictSame(await ask('/v3/kv/put'), { status: 405, body: 'Method Not Allowed\n' });
  const line = { grpc_code: 4, http_code: 504, message: 'context deadline exceeded' };
  const late = { error: { ...line, http_status: 'Gateway Timeout' } };
  t.strictSame(await ask('/v3/election/observe', {}), { status: 504, body: late });

  const version = { etcdserver: '3.5.21', etcdcluster: '3.5.0' };
  t.strictSame((await ask('/version')).body, version);
  const status = (await ask('/v3/maintenance/status', {})).body as Record<string, unknown>;
  t.equal(status.version, '3.5.21');
  t.notOk('storageVersion' in status, 'storageVersion was added in 3.6');
  const { body: metrics } = await ask('/metrics');
  t.match(metrics, /^etcd_server_version\{server_version="3\.5\.21"\} 1$/m);
  t.match(metrics, /^etcd_cluster_version\{cluster_version="3\.5"\} 1$/m);
});

t.test('only releases that have this API can be claimed', async (t) => {
  for (const version of ['3.3.9', '3.8.0', '4.0.0', '3.6', 'v3.6.0', '3.6.0-rc.1', '']) {
    t.equal(etcdRelease(version), undefined, version);
  }
});

t.test('the OpenAPI document is valid, and all its paths exist', async (t) => {
  const ask = await openRelease(t, '3.6.0');
  const { body } = await ask('/openapi.json');
  const document = body as { readonly paths: Readonly<Record<string, object>> };
  t.match(await new Validator().validate(structuredClone(document)), { valid: true });
  const paths = Object.keys(document.paths);
  t.ok(paths.includes('/v3/kv/range') && paths.includes('/v3/lease/keepalive'));
  for (const path of paths) t.match(await ask(path), { status: 501 }, `${path} wants a POST`);

  // Generated clients rely on these types.
  const schemas = JSON.stringify(document);
  t.match(schemas, '"mod_revision":{"type":"string","format":"int64"}');
  t.match(schemas, '"sort_order":{"type":"string","enum":["NONE","ASCEND","DESCEND"]}');
});

t.test('Downgrade takes etcd version numbers and returns the errors of etcd', async (t) => {
  const { port, client } = await startInProcess(t, { release: etcdRelease('3.6.0') });
  await until(async () => (await client.status()).clusterVersion >= PROTOCOL_VERSION);
  const ask = async (action: string, version = ''): Promise<unknown> => {
    const body = JSON.stringify({ action, version });
    const path = `http://127.0.0.1:${port}/v3/maintenance/downgrade`;
    const told = (await (await fetch(path, { method: 'POST', body })).json()) as object;
    return { ...told, header: undefined };
  };
  const refused = (code: number, why: string) => ({ code, message: `etcdserver: ${why}` });
  const format = refused(3, 'wrong downgrade target version format');
  t.match(await ask('VALIDATE', 'x'), format);
  t.match(await ask('VALIDATE', '3.4.0'), refused(3, 'invalid downgrade target version'));
  t.match(await ask('CANCEL'), refused(9, 'no inflight downgrade job'));
  t.match(await ask('VALIDATE', '3.5'), { version: '3.6' });
  t.match(await ask('ENABLE', '3.5.0'), { version: '3.6' });
  const busy = refused(9, 'cluster has a downgrade job in progress');
  t.match(await ask('ENABLE', '3.5'), busy);
  const status = `http://127.0.0.1:${port}/v3/maintenance/status`;
  const told = await (await fetch(status, { method: 'POST' })).json();
  t.match(told, { downgradeInfo: { enabled: true, targetVersion: '3.5.0' } });
  t.match(await ask('CANCEL'), { version: '3.6' });
  t.equal((await client.status()).clusterVersion, PROTOCOL_VERSION);
});
