/** No error about a list of endpoints shows a part of a password, wherever the list is given. */

import t from 'tap';
import { connect } from '../../../../src/client/connect.ts';
import { checkEndpointList } from '../../../../src/client/routing/endpoint.ts';
import { runCommand } from '../../../support/commands/fake-terminal.ts';

const LINES = [
  'get k --endpoints=URL',
  'etcdctl get k --endpoints=URL',
  'make-mirror URL',
  'member add m --peer-urls=URL',
  'migrate --from=URL',
  'snapshot restore file --name=m --initial-cluster=m=URL',
  'serve --check-config --listen=127.0.0.1:1 --join=127.0.0.1:2 --listen-metrics-urls=URL',
  'etcd --check-config --listen-client-urls=URL',
  'etcd --check-config --initial-advertise-peer-urls=URL',
  'etcd --check-config --initial-cluster=URL',
  'etcd --check-config --initial-cluster=default=URL',
  'etcd --check-config --discovery-token=t --discovery-endpoints=URL',
  'etcd gateway start --check-config --endpoints=URL',
];

/** The port makes each invalid, also where a URL may have a password. */
const URLS = ['hun,ter', 'hun,ter,hun', 'hun,a:/ter', 'hunter'].map(
  (text) => `https://ann:${text}@127.0.0.1:x`,
);

for (const line of LINES) {
  t.test(`${line} hides the password`, async (t) => {
    for (const url of URLS) {
      const { exitCode, err } = await runCommand(line.replace('URL', url).split(' '));
      t.not(exitCode, 0);
      t.match(err, '***@127.0.0.1:x"', url);
      t.notMatch(err, /hun|ter@/, url);
    }
  });
}

t.test('migrate rejects a valid URL with a password, which its messages would show', async (t) => {
  const outcome = await runCommand(['migrate', '--from=http://ann:hunter@127.0.0.1:1']);
  t.match(outcome.err, '"http://***@127.0.0.1:1": expected host:port');
});

t.test('the library hides the password', async (t) => {
  t.throws(() => connect({ endpoints: 'ann:hun,ter@127.0.0.1:1' }), /"\*\*\*@127.0.0.1:1"/);
});

t.test('the path of a socket and the name of a member may have an @', async (t) => {
  for (const list of ['a:1,unix:///run/kv@1', 'a:1,unix:/kv@1', 'm@0=http://a:1,m@1=http://b:1'])
    t.equal(checkEndpointList(list), list);
});
