/** etcdctl in v2 mode prints the same against kvorum as against etcd. Needs both programs. */

import t, { type Test } from 'tap';
import { Child } from '../../support/child.ts';
import { etcdctl } from '../../support/commands/etcdctl/real-etcdctl.ts';
import { startEtcd, startGateways } from '../../support/conformance/servers.ts';
import { needs } from '../../support/requirements.ts';

/** Command lines. Single quotes enclose arguments with spaces. */
const LINES = `
set /message Hello
get message
set /message two --ttl 1000
set /foo one
get /nothing
mk /foo one
mk /new one
mk --in-order /queue job
ls --sort /
ls -r -p --sort /
mkdir /dir
mkdir /dir
set /dir/a 1
set /dir 1
get /dir
set /dir/a 2 --swap-with-value 1
set /dir/a 3 --swap-with-value 1
update /dir/a 4
update /dir/b 4
updatedir /dir --ttl 1000
updatedir /nothing --ttl 1000
setdir /empty
setdir /empty
rm /dir
rmdir /dir
rmdir /empty
watch /new --after-index 1
watch --recursive --after-index 1 /dir/a
rm /message --with-value one
rm /message --with-value two
rm /dir --recursive
rm /dir --recursive
-o extended get /foo
-o json get /foo
-o json ls /queue
cluster-health
member list
member update 1234567890abcdef http://127.0.0.1:9
member remove 1234567890abcdef
user list
role list
user get root
role add reader
role add reader
role get reader
role grant reader --path '/foo*' --read
role grant reader --path '/bar' --readwrite
role get reader
role revoke reader --path '/bar' --write
role get reader
user add root:secret
user add anna:pass
user grant anna --roles reader
user get anna
user list
auth enable
--username root:secret get /foo
--username anna:pass get /foo
--username anna:pass set /foo 2
--username anna:wrong get /foo
--username anna:pass user list
user list
--username root:secret user revoke anna --roles reader
--username root:secret user remove anna
--username root:secret role remove reader
--username root:secret auth disable
auth disable
`.trim();

/** Masks the expected differences: the cluster's identity, its address and its indexes. */
function show(text: string, port: number): string {
  return text
    .replaceAll(String(port), 'PORT')
    .replace(/peerURLs=\S+/g, 'PEERS')
    .replace(/\b[0-9a-f]{14,16}\b/g, 'ID')
    .replace(/name=\S+/g, 'NAME')
    .replace(/\d{20}/g, 'NAME')
    .replace(/\[\d+\]$/gm, 'INDEX')
    .replace(/(Index"?:) ?\d+/g, '$1 N');
}

/** Checks that `exec-watch` reports changes, and keeps running until it is stopped. */
async function tryExecWatch(t: Test, port: number): Promise<void> {
  const endpoints = ['--endpoints', `http://127.0.0.1:${port}`];
  const words = [...endpoints, 'exec-watch', '--recursive', '/new', '--', 'echo', 'changed'];
  const child = new Child(['etcdctl', ...words], { environment: { ETCDCTL_API: '2' } });
  const pause = () => etcdctl([...endpoints, 'set', '/new', '1'], '', port, '2');
  t.match(await child.until(() => child.output, { pause }), /^changed\n/);
  await child.stop('SIGTERM');
}

t.setTimeout(120_000);
t.test('etcdctl v2 prints the same as against etcd', needs('etcd', 'etcdctl'), async (t) => {
  const [{ clientEndpoints }, etcd] = await Promise.all([
    startGateways(t),
    startEtcd(t, ['--enable-v2=true']),
  ]);
  const ports = [clientEndpoints[0]!, etcd].map((endpoint) => Number(endpoint.split(':')[1]));
  for (const line of LINES.split('\n')) {
    const words = [...line.matchAll(/'([^']*)'|(\S+)/g)].map(([, quoted, plain]) => {
      return quoted ?? plain ?? '';
    });
    const [ours, theirs] = await Promise.all(
      ports.map(async (port) => {
        const endpoints = ['--endpoints', `http://127.0.0.1:${port}`];
        const { exitCode, out, err } = await etcdctl([...endpoints, ...words], '', port, '2');
        return { exitCode, out: show(out, port), err: show(err, port) };
      }),
    );
    t.strictSame(ours, theirs, line);
  }
  await tryExecWatch(t, Number(clientEndpoints[0]!.split(':')[1]));
});
