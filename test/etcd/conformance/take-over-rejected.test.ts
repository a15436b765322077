/** After a takeover, kvorum holds exactly what etcd held, although etcd logged rejected writes. */

import { join } from 'node:path';
import t, { type Test } from 'tap';
import { startAsEtcd, startEtcdProcess } from '../../support/conformance/servers.ts';
import { needs } from '../../support/requirements.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

t.setTimeout(120_000);

type Json = Record<string, unknown>;
type Call = (path: string, body: Json) => Promise<Json>;

const base64 = (text: string): string => Buffer.from(text).toString('base64');
const pair = (key: string): Json => ({ key: base64(key), value: base64('value') });
const ALL_KEYS = { key: base64('\0'), range_end: base64('\0') };

function caller(endpoint: string, headers: Record<string, string> = {}): Call {
  return async (path, body) => {
    const request = { method: 'POST', headers, body: JSON.stringify(body) };
    return (await (await fetch(`http://${endpoint}/v3/${path}`, request)).json()) as Json;
  };
}

async function logIn(endpoint: string, name: string): Promise<Call> {
  const { token } = await caller(endpoint)('auth/authenticate', { name, password: name });
  return caller(endpoint, { authorization: String(token) });
}

/** Makes a history with accepted and rejected writes. It ends with a disarmed alarm. */
async function write(t: Test, endpoint: string): Promise<void> {
  const accepted = async (call: Call, path: string, body: Json): Promise<void> => {
    t.equal((await call(path, body)).code, undefined, path);
  };
  const rejected = async (call: Call, path: string, body: Json, why: RegExp): Promise<void> => {
    t.match((await call(path, body)).message, why, path);
  };
  const anonymous = caller(endpoint);
  const perm = { permType: 'READWRITE', key: base64('a'), range_end: base64('b') };
  for (const name of ['root', 'ann']) {
    await accepted(anonymous, 'auth/user/add', { name, password: name });
    await accepted(anonymous, 'auth/role/add', { name });
    await accepted(anonymous, 'auth/user/grant', { user: name, role: name });
  }
  await accepted(anonymous, 'auth/role/grant', { name: 'ann', perm });
  await accepted(anonymous, 'auth/enable', {});
  const [root, ann] = [await logIn(endpoint, 'root'), await logIn(endpoint, 'ann')];
  await accepted(root, 'lease/grant', { ID: 1, TTL: 600 });
  await accepted(root, 'kv/put', { ...pair('z'), lease: 1 });
  await accepted(ann, 'kv/put', pair('a1'));
  await accepted(root, 'auth/role/add', { name: 'unused' });
  await accepted(await logIn(endpoint, 'ann'), 'kv/put', pair('a2'));

  const { header } = await root('maintenance/status', {});
  const alarm = { memberID: (header as Json).member_id, alarm: 'NOSPACE' };
  await accepted(root, 'maintenance/alarm', { ...alarm, action: 'ACTIVATE' });
  await accepted(root, 'kv/deleterange', { key: base64('a1') });
  await rejected(root, 'kv/put', pair('full'), /space exceeded/);
  await accepted(root, 'maintenance/alarm', { ...alarm, action: 'DEACTIVATE' });

  const denied = /permission denied/;
  await rejected(ann, 'kv/deleterange', ALL_KEYS, denied);
  await rejected(ann, 'kv/txn', { success: [{ request_put: pair('c') }] }, denied);
  await rejected(ann, 'lease/revoke', { ID: 1 }, denied);
  await rejected(ann, 'auth/user/grant', { user: 'ann', role: 'root' }, denied);
  await rejected(ann, 'auth/disable', {}, denied);
  await rejected(ann, 'lease/grant', { ID: 2, TTL: 10_000_000_000 }, /too large/);
}

async function read(endpoint: string): Promise<Json> {
  const root = await logIn(endpoint, 'root');
  const { header, kvs } = await root('kv/range', ALL_KEYS);
  const { roles } = await root('auth/user/get', { name: 'ann' });
  const { leases } = await root('lease/leases', {});
  return { revision: (header as Json).revision, kvs, roles, leases };
}

for (const signal of ['SIGKILL', 'SIGTERM'] as const) {
  t.test(`rejected writes stay rejected after etcd got ${signal}`, needs('etcd'), async (t) => {
    const directory = temporaryDirectory(t);
    const etcd = await startEtcdProcess(t, [
      ...[`--data-dir=${join(directory, 'data')}`, '--bcrypt-cost=4'],
      ...['--backend-batch-interval=1h', '--backend-batch-limit=1000000'],
    ]);
    await write(t, etcd.endpoint);
    const expected = await read(etcd.endpoint);
    await etcd.child.stop(signal);
    t.strictSame(await read((await startAsEtcd(t, directory)).endpoint), expected);
  });
}
