/** How etcd's TLS flags are converted into node settings. */

import t from 'tap';
import { ClientCertificates } from '../../../include/tls.ts';
import { readOptions } from '../../../src/commands/etcd/options.ts';
import { type EtcdPlan, readPlan } from '../../../src/commands/etcd/plan.ts';

const SECURE = [
  ...['--listen-client-urls=https://127.0.0.1:1', '--advertise-client-urls=https://127.0.0.1:1'],
  ...[
    '--listen-peer-urls=https://127.0.0.1:2',
    '--initial-advertise-peer-urls=https://127.0.0.1:2',
  ],
];
const PAIRS = [...['--cert-file=c', '--key-file=k', '--peer-cert-file=pc', '--peer-key-file=pk']];

async function planOf(...args: readonly string[]): Promise<EtcdPlan> {
  return readPlan((await readOptions(args, {})).given);
}

t.test('without https URLs, TLS is off and a certificate causes a warning', async (t) => {
  const { tls, warnings } = await planOf(...PAIRS);
  t.equal(tls.settings, undefined);
  t.match(warnings, [/client URLs is http/, /peer URLs is http/]);
  t.strictSame((await planOf()).warnings, []);
});

t.test('clients and peers have separate TLS files and allowlists', async (t) => {
  const { tls, client } = await planOf(
    ...[...SECURE, ...PAIRS, '--peer-trusted-ca-file=pca', '--peer-crl-file=pcrl'],
    ...['--client-crl-file=crl', '--tls-min-version=TLS1.3'],
    ...['--peer-cert-allowed-cn=m1,m2', '--peer-client-cert-file=pcc', '--cipher-suites='],
  );
  t.equal(client.isSecure, true);
  t.match(tls.settings?.client, {
    ...{ certFile: 'c', keyFile: 'k', crlFile: 'crl', minVersion: 'TLS1.3' },
    clientCertificates: ClientCertificates.Ignored,
  });
  t.match(tls.settings?.peer, {
    ...{ certFile: 'pc', keyFile: 'pk', trustedCaFile: 'pca', crlFile: 'pcrl', skipVerify: false },
    ...{ allowedCommonNames: ['m1', 'm2'], clientCertFile: 'pcc' },
  });
});

t.test('a trusted CA or --client-cert-auth requires client certificates', async (t) => {
  for (const flag of ['--trusted-ca-file=ca', '--client-cert-auth']) {
    const { tls } = await planOf(...SECURE, ...PAIRS, flag);
    t.equal(tls.settings?.client?.clientCertificates, ClientCertificates.Demanded);
  }
});

t.test('client certificates can be restricted by name', async (t) => {
  const names = ['--client-cert-allowed-hostname=a,b', '--client-cert-allowed-cn=c'];
  const { tls } = await planOf(...SECURE, ...PAIRS, '--trusted-ca-file=ca', ...names);
  t.match(tls.settings?.client, { allowedHostnames: ['a', 'b'], allowedCommonNames: ['c'] });
});

t.test('a name restriction that cannot be enforced stops the start', async (t) => {
  for (const kind of ['cn', 'hostname']) {
    const [client, peer] = [`--client-cert-allowed-${kind}=a`, `--peer-cert-allowed-${kind}=a`];
    await t.rejects(planOf(...PAIRS, client), /cannot be enforced: no client URL uses https/);
    await t.rejects(planOf(...SECURE, ...PAIRS, client), /enforced: without --trusted-ca-file/);
    await t.rejects(planOf(...PAIRS, peer), /cannot be enforced: no peer URL uses https/);
    const automatic = ['--auto-tls', '--peer-auto-tls'];
    await t.rejects(planOf(...SECURE, ...automatic, peer), /enforced: --peer-auto-tls does not/);
  }
});

t.test('verification flags that etcd also ignores are reported', async (t) => {
  const flags = ['--peer-client-cert-auth', '--peer-trusted-ca-file=ca', '--client-crl-file=crl'];
  const { warnings } = await planOf(...SECURE, '--auto-tls', '--peer-auto-tls', ...flags);
  t.strictSame(
    warnings.map((warning) => warning.split(' has no effect: ')[0]),
    ['--client-crl-file', '--peer-client-cert-auth', '--peer-trusted-ca-file'],
  );
});

t.test('auto TLS uses unverified self-signed certificates unless files are given', async (t) => {
  const { tls } = await planOf(...SECURE, '--auto-tls', '--peer-auto-tls');
  t.strictSame(tls.selfSigned, ['client', 'peer']);
  t.equal(tls.settings?.peer?.skipVerify, true);
  const given = await planOf(...SECURE, ...PAIRS, '--auto-tls', '--peer-auto-tls');
  t.strictSame(given.tls.selfSigned, []);
});

t.test('each metrics URL chooses plaintext or TLS by its scheme', async (t) => {
  const urls = '--listen-metrics-urls=http://127.0.0.1:3,https://127.0.0.1:4';
  const { listenMetrics } = await planOf(...SECURE, ...PAIRS, urls);
  t.strictSame(
    listenMetrics.map(({ port, isSecure = false }) => [port, isSecure]),
    [
      [3, false],
      [4, true],
    ],
  );
});
