/** How etcd's TLS flags are converted into node settings. */

import t from 'tap';
import { ClientCertificates } from '../../../../include/tls.ts';
import { configOf } from '../../../support/commands/etcd/config-of.ts';

const SECURE = [
  ...['--listen-client-urls=https://127.0.0.1:1', '--advertise-client-urls=https://127.0.0.1:1'],
  ...[
    '--listen-peer-urls=https://127.0.0.1:2',
    '--initial-advertise-peer-urls=https://127.0.0.1:2',
  ],
];
const PAIRS = [...['--cert-file=c', '--key-file=k', '--peer-cert-file=pc', '--peer-key-file=pk']];

const configWith = (...args: readonly string[]) => configOf(args);

t.test('without https URLs, only the peer certificate is used, and only to dial', async (t) => {
  const { tls, warnings } = await configWith(...PAIRS);
  t.equal(tls?.client, undefined);
  t.match(tls?.peer, { certFile: 'pc', isOutgoingOnly: true });
  t.match(warnings, [/client URLs is http/, /peer URLs is http/]);
  t.strictSame((await configWith()).warnings, []);
});

t.test('clients and peers have separate TLS files and allowlists', async (t) => {
  const { tls, advertiseClientUrls } = await configWith(
    ...[...SECURE, ...PAIRS, '--peer-trusted-ca-file=pca', '--peer-crl-file=pcrl'],
    ...['--client-crl-file=crl', '--tls-min-version=TLS1.3'],
    ...['--peer-cert-allowed-cn=m1,m2', '--peer-client-cert-file=pcc', '--cipher-suites='],
  );
  t.equal(advertiseClientUrls[0]?.isSecure, true);
  t.match(tls?.client, {
    certFile: 'c',
    keyFile: 'k',
    crlFile: 'crl',
    minVersion: 'TLS1.3',
    clientCertificates: ClientCertificates.Ignored,
  });
  t.match(tls?.peer, {
    certFile: 'pc',
    keyFile: 'pk',
    trustedCaFile: 'pca',
    crlFile: 'pcrl',
    skipVerify: false,
    allowedCommonNames: ['m1', 'm2'],
    clientCertFile: 'pcc',
  });
});

t.test('a trusted CA or --client-cert-auth requires client certificates', async (t) => {
  for (const flag of ['--trusted-ca-file=ca', '--client-cert-auth']) {
    const { tls } = await configWith(...SECURE, ...PAIRS, flag);
    t.equal(tls?.client?.clientCertificates, ClientCertificates.Demanded);
  }
});

t.test('client certificates can be restricted by name', async (t) => {
  const names = ['--client-cert-allowed-hostname=a,b', '--client-cert-allowed-cn=c'];
  const { tls } = await configWith(...SECURE, ...PAIRS, '--trusted-ca-file=ca', ...names);
  t.match(tls?.client, { allowedHostnames: ['a', 'b'], allowedCommonNames: ['c'] });
});

t.test('a name restriction that cannot be enforced stops the start', async (t) => {
  for (const kind of ['cn', 'hostname']) {
    const [client, peer] = [`--client-cert-allowed-${kind}=a`, `--peer-cert-allowed-${kind}=a`];
    await t.rejects(configWith(...PAIRS, client), /cannot be enforced: no client URL uses https/);
    await t.rejects(configWith(...SECURE, ...PAIRS, client), /enforced: without --trusted-ca-file/);
    await t.rejects(configWith(...PAIRS, peer), /cannot be enforced: no peer URL uses https/);
    const automatic = ['--auto-tls', '--peer-auto-tls'];
    await t.rejects(
      configWith(...SECURE, ...automatic, peer),
      /enforced: --peer-auto-tls does not/,
    );
  }
});

t.test('verification flags that etcd also ignores are reported', async (t) => {
  const flags = ['--peer-client-cert-auth', '--peer-trusted-ca-file=ca', '--client-crl-file=crl'];
  const { warnings } = await configWith(...SECURE, '--auto-tls', '--peer-auto-tls', ...flags);
  t.strictSame(
    warnings.map((warning) => warning.split(' has no effect: ')[0]),
    ['--client-crl-file', '--peer-client-cert-auth', '--peer-trusted-ca-file'],
  );
});

t.test('auto TLS uses unverified self-signed certificates unless files are given', async (t) => {
  const { tls, selfSigned } = await configWith(...SECURE, '--auto-tls', '--peer-auto-tls');
  t.strictSame(selfSigned?.sides, ['client', 'peer']);
  t.equal(tls?.peer?.skipVerify, true);
  const given = await configWith(...SECURE, ...PAIRS, '--auto-tls', '--peer-auto-tls');
  t.strictSame(given.selfSigned, undefined);
});

t.test('each metrics URL chooses plaintext or TLS by its scheme', async (t) => {
  const urls = '--listen-metrics-urls=http://127.0.0.1:3,https://127.0.0.1:4';
  const { listenMetricsUrls } = await configWith(...SECURE, ...PAIRS, urls);
  t.strictSame(
    listenMetricsUrls.map(({ port, isSecure = false }) => [port, isSecure]),
    [
      [3, false],
      [4, true],
    ],
  );
});
