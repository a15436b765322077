/** `kvorum etcdctl` and `kvorum etcdutl`: kvorum under the names of etcd's programs. */

import t from 'tap';
import { readEtcdctl } from '../../../../src/commands/etcdctl/etcdctl.ts';
import { findClientEndpoints } from '../../../../src/commands/line/client-records.ts';
import { createProtobufPrinter } from '../../../../src/commands/printers/protobuf-printer.ts';
import { decode } from '../../../../src/etcd/protobuf/decode.ts';
import { RangeResponse } from '../../../../src/etcd/schema/kv.ts';
import { runCommand } from '../../../support/commands/fake-terminal.ts';
import { startOneNode } from '../../../support/commands/one-node.ts';

t.test('etcdctl flags, ETCDCTL_ variables and the v2 API mode are honoured', async (t) => {
  const { endpoint } = await startOneNode(t);
  const run = async (line: string, more: Record<string, string> = {}) => {
    const environment = { ETCDCTL_ENDPOINTS: endpoint, ...more };
    const { exitCode, out, err } = await runCommand(line.split(' '), { environment });
    return exitCode === 0 ? out : err;
  };
  t.equal(await run('etcdctl --debug --keepalive-time 3s --keepalive-timeout=6s put a 1'), 'OK\n');
  t.equal(await run('etcdctl get a'), 'a\n1\n');
  const wide = { ETCDCTL_WRITE_OUT: 'fields', KVORUM_WRITE_OUT: 'json' };
  t.match(await run('etcdctl get a', wide), /^"Key" : "a"$/m);
  t.equal(await run('etcdctl version'), 'etcdctl version: 3.6.13\nAPI version: 3.6\n');
  t.equal(await run('etcdutl version'), 'etcdutl version: 3.6.13\nAPI version: 3.6\n');

  const second = { ETCDCTL_API: '2' };
  t.equal(await run(`etcdctl --endpoints ${endpoint} set /x 2`, second), '2\n');
  t.equal(await run('etcdctl get /x', second), '2\n');
  t.match(await run('etcdctl set /x 2'), /unknown command "set"/);
});

t.test('etcdctl mode ignores KVORUM_ENDPOINTS', async (t) => {
  const line = await readEtcdctl(['etcdctl', 'get', 'a'], { KVORUM_ENDPOINTS: '127.0.0.1:1' });
  t.match(line, { environment: { KVORUM_ENDPOINTS: /^127\.0\.0\.1:2379$/ } });
});

t.test('etcd-specific commands are translated, or rejected with a reason', async (t) => {
  const backup = await runCommand(['etcdutl', 'backup', '--data-dir', 'x', '--wal-dir=y']);
  t.match(backup, { exitCode: 4, err: /^Error: backup: not supported; back up a running member/ });
  const check = await runCommand(['etcdutl', 'check', 'v2store', '--data-dir', 'x']);
  t.match(check, { exitCode: 4, err: /kvorum keeps supporting v2 keys/ });
  const defrag = await runCommand(['etcdutl', 'defrag', '--data-dir', 'x']);
  t.match(defrag, { exitCode: 1, err: /^Error: x is not a data directory/ });
  t.match(await runCommand(['etcdctl', 'options']), { out: /--endpoints/ });
  const script = await runCommand(['etcdctl', 'completion', 'bash', '--no-descriptions']);
  t.match(script, { exitCode: 0, out: /^complete -o default -F _etcdctl etcdctl$/m });
});

t.test('get --stream prints the same as get, and rejects sorting', async (t) => {
  const { endpoint } = await startOneNode(t);
  const environment = { ETCDCTL_ENDPOINTS: endpoint };
  const run = (line: string) => runCommand(['etcdctl', ...line.split(' ')], { environment });
  for (const key of ['a', 'b', 'c']) await run(`put ${key} 1`);
  for (const how of ['', ' --limit 2', ' --rev 3', ' --keys-only', ' --count-only']) {
    const line = `get a --from-key -w json${how}`;
    t.equal((await run(`${line} --stream`)).out, (await run(line)).out, line);
  }
  const sorted = await run('get a --from-key -w json --stream --sort-by VALUE');
  t.match(sorted, {
    exitCode: 128,
    err: /--stream cannot be combined with sorting or revision filters/,
  });
});

t.test('-w protobuf prints a range as an etcd message and rejects other responses', async (t) => {
  const { endpoint, client } = await startOneNode(t);
  await client.put('a', '1');
  const pieces: Buffer[] = [];
  const printer = createProtobufPrinter((bytes) => pieces.push(bytes));
  printer.range(await client.range('a'), { hex: false, keysOnly: false, valuesOnly: false });
  const bytes = Buffer.concat(pieces);
  const message = decode(RangeResponse, bytes, 0, bytes.length);
  const { clusterId: cluster_id } = await client.status();
  t.match(message, { header: { cluster_id, revision: 2 }, count: 1 });
  t.match(message.kvs, [{ key: Buffer.from('a'), value: Buffer.from('1') }]);

  const environment = { ETCDCTL_ENDPOINTS: endpoint };
  const refused = { exitCode: 4, err: /protobuf not supported as output format/ };
  const status = ['etcdctl', '-w', 'protobuf', 'endpoint', 'status'];
  t.match(await runCommand(status, { environment }), refused);
});

t.test('with authentication enabled, a missing or invalid token is rejected', async (t) => {
  const { endpoint } = await startOneNode(t);
  const run = (line: string) =>
    runCommand(['etcdctl', ...line.split(' ')], { environment: { ETCDCTL_ENDPOINTS: endpoint } });
  t.match(await run('user add root:p'), { exitCode: 0 });
  t.match(await run('auth enable'), { exitCode: 0 });
  t.match(await run('get a'), { exitCode: 1, err: /user name is empty/ });
  t.match(await run('get a --auth-jwt-token wrong'), { err: /invalid auth token/ });
});

t.test('SRV discovery finds client endpoints and prefers those with TLS', async (t) => {
  const records = new Map([
    ['_etcd-client-ssl._tcp.one.test', [{ name: 'a.one.test', port: 1 }]],
    ['_etcd-client._tcp.one.test', [{ name: 'b.one.test', port: 2 }]],
    ['_etcd-client-x._tcp.two.test', [{ name: 'c.two.test', port: 3 }]],
  ]);
  const resolve = async (name: string) => {
    const found = records.get(name);
    if (found === undefined) throw new Error(`no such host ${name}`);
    return found;
  };
  t.strictSame(await findClientEndpoints('one.test', '', resolve), ['https://a.one.test:1']);
  t.strictSame(await findClientEndpoints('two.test', 'x', resolve), ['http://c.two.test:3']);
  const missing = findClientEndpoints('two.test', '', resolve);
  await t.rejects(missing, /^dns lookup errors: no such host .* and no such host /);
});
