/** `kvorum serve` has every setting that has an effect in `kvorum etcd`. */

import { PassThrough } from 'node:stream';
import t from 'tap';
import type { ServerConfig } from '../../../../include/server.ts';
import { ETCD_FLAGS } from '../../../../src/commands/etcd/flags.ts';
import { SERVE_FLAGS } from '../../../../src/commands/running/serve.ts';
import { readDevConfigs } from '../../../../src/commands/server/dev-config.ts';
import { readServerSettings } from '../../../../src/commands/server/flags.ts';
import { readServeConfig } from '../../../../src/commands/server/serve-config.ts';
import { createTerminal } from '../../../../src/commands/terminal/terminal.ts';
import { configOf } from '../../../support/commands/etcd/config-of.ts';

type Given = Readonly<Record<string, string>>;

/** The flags of `serve` that do the job of etcd's flags with other names. */
const COUNTERPARTS: Readonly<Record<string, readonly string[]>> = {
  config: ['config-file'],
  conf: ['initial-cluster', 'initial-cluster-token'],
  join: ['initial-cluster-state'],
  listen: ['initial-advertise-peer-urls'],
  bind: ['listen-peer-urls'],
  'client-port': ['advertise-client-urls'],
  'bind-client': ['listen-client-urls'],
  'listen-ui': ['listen-client-http-urls'],
  discovery: ['discovery-token', 'discovery-endpoints'],
  'cert-file': ['discovery-cert'],
  'key-file': ['discovery-key'],
  'trusted-ca-file': ['discovery-cacert'],
  'discovery-srv': ['discovery-srv-name'],
  'log-entries-kept': ['snapshot-count'],
  'quota-bytes': ['quota-backend-bytes'],
  'corrupt-check-time': [
    'feature-gates',
    'compact-hash-check-time',
    'compact-hash-check-enabled',
    'initial-corrupt-check',
  ],
  'no-v2': ['enable-v2'],
  'crl-file': ['client-crl-file'],
  'peer-client-cert-file': ['client-cert-file'],
  'peer-client-key-file': ['client-key-file'],
  'log-file': ['log-outputs', 'log-output'],
  'log-file-size': ['enable-log-rotation', 'log-rotation-config-json'],
};

/** The flags that `serve` lacks on purpose, by the reason. */
const LEFT_OUT: Readonly<Record<string, readonly string[]>> = {
  'serve always verifies peers that have certificate files': ['peer-client-cert-auth'],
  "the scheme of serve's registry URL selects TLS, and a certificate is its only login": [
    'discovery-insecure-transport',
    'discovery-insecure-skip-tls-verify',
    'discovery-user',
    'discovery-password',
    'discovery-dial-timeout',
    'discovery-request-timeout',
  ],
  "it serves tools that copy etcd's data directory": ['regular-files-only'],
  'it is a command: `kvorum version`': ['version'],
};

const TLS: Given = { 'cert-file': 'a.crt', 'key-file': 'a.key', 'trusted-ca-file': 'ca.crt' };
const PEER_TLS: Given = {
  'peer-cert-file': 'p.crt',
  'peer-key-file': 'p.key',
  'peer-trusted-ca-file': 'peer-ca.crt',
};

const streams = { input: undefined, output: new PassThrough(), errorOutput: new PassThrough() };

function serveConfig(flags: Given): ServerConfig {
  const settings = readServerSettings({ join: '127.0.0.1:1', listen: '127.0.0.1:2', ...flags }, {});
  return readServeConfig(settings, createTerminal(streams, {}));
}

function etcdConfig(flags: Given): Promise<ServerConfig> {
  return configOf(Object.entries(flags).map(([name, value]) => `--${name}=${value}`));
}

t.test('each flag that etcd uses is a flag of serve, or is accounted for', async (t) => {
  const used = [...ETCD_FLAGS].filter(([, { fate }]) => fate === 'used');
  const names = new Set(used.map(([name]) => name.replace(/^experimental-/, '')));
  t.strictSame(
    [...names].filter((name) => !(name in SERVE_FLAGS)).sort(),
    [...Object.values(COUNTERPARTS), ...Object.values(LEFT_OUT)].flat().sort(),
    'add the flag to src/server/settings/table.ts',
  );
  t.strictSame(
    Object.keys(COUNTERPARTS).filter((name) => !(name in SERVE_FLAGS)),
    [],
  );
});

t.test('the same flags configure the same server', async (t) => {
  const flags = {
    ...TLS,
    ...PEER_TLS,
    'client-cert-auth': 'true',
    'cipher-suites': 'TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,TLS_RSA_WITH_AES_128_CBC_SHA',
    'tls-min-version': 'TLS1.2',
    'tls-max-version': 'TLS1.2',
    'client-cert-allowed-cn': 'a,b',
    'client-cert-allowed-hostname': 'c.test',
    'peer-cert-allowed-cn': 'd',
    'peer-cert-allowed-hostname': 'e.test',
    'peer-crl-file': 'peer.crl',
    'peer-client-cert-file': 'dial.crt',
    'peer-client-key-file': 'dial.key',
    'peer-skip-client-san-verification': 'true',
    'watch-progress-notify-interval': '7s',
    'enable-grpc-gateway': 'false',
    'strict-reconfig-check': 'false',
    'unsafe-no-fsync': 'true',
    'log-format': 'console',
  };
  const served = serveConfig({
    ...flags,
    'crl-file': 'client.crl',
    'log-file': 'log',
    'log-file-size': '2MiB',
    'log-file-count': '3',
    'log-file-days': '4',
  });
  const { tls, log, ...etcd } = await etcdConfig({
    ...flags,
    'client-crl-file': 'client.crl',
    'log-outputs': 'log',
    'enable-log-rotation': 'true',
    'log-rotation-config-json': '{"maxsize": 2, "maxbackups": 3, "maxage": 4}',
    'enable-v2': 'true',
    'listen-client-urls': 'https://127.0.0.1:1',
    'advertise-client-urls': 'https://127.0.0.1:1',
    'listen-peer-urls': 'https://127.0.0.1:2',
  });
  const { origins, ...client } = served.tls!.client!;
  const { origins: peerOrigins, ...peer } = served.tls!.peer!;
  t.strictSame({ ...client, clientCertFile: undefined, clientKeyFile: undefined }, tls!.client);
  const always = { clientCertificates: 'demanded', isOutgoingOnly: false, skipVerify: false };
  t.strictSame({ ...peer, ...always }, tls!.peer);
  t.strictSame([origins?.crlFile, peerOrigins?.crlFile], ['--crl-file', '--peer-crl-file']);
  t.strictSame({ ...served.log, moreOutputs: [], hasEtcdMessages: true }, log);
  t.strictSame(served.gateway, etcd.gateway);
  for (const { gateway, watchProgressMs, skipsFsync } of [served, etcd]) {
    t.strictSame(
      [gateway.access.hasJson, gateway.checksReconfiguration, watchProgressMs, skipsFsync],
      [false, false, 7_000, true],
    );
  }
});

t.test('a member listens on one address and advertises another, as with etcd', async (t) => {
  const own = { listen: 'kv.test:2', 'client-port': '1' };
  const served = serveConfig({ ...own, bind: '127.0.0.1:4', 'bind-client': '127.0.0.2:3' });
  const etcd = await etcdConfig({
    'initial-advertise-peer-urls': 'http://kv.test:2',
    'advertise-client-urls': 'http://kv.test:1',
    'listen-peer-urls': 'http://127.0.0.1:4',
    'listen-client-urls': 'http://127.0.0.2:3',
  });
  t.strictSame([served.bindAddress], etcd.listenPeerUrls);
  for (const name of ['advertisePeerUrls', 'advertiseClientUrls', 'listenClientUrls'] as const) {
    t.strictSame(served[name], etcd[name], name);
  }
  t.strictSame(serveConfig({ ...own, bind: '127.0.0.1:4' }).listenClientUrls, [
    { host: '127.0.0.1', port: 1 },
  ]);
});

t.test('the same flags generate the same self-signed certificates', async (t) => {
  for (const [flags, sides, clients, peers] of [
    [{ 'auto-tls': 'true' }, ['client'], 'https', 'http'],
    [{ 'peer-auto-tls': 'true' }, ['peer'], 'http', 'https'],
    [{ 'auto-tls': 'true', 'peer-auto-tls': 'true' }, ['client', 'peer'], 'https', 'https'],
  ] as const) {
    const given = { ...flags, 'self-signed-cert-validity': '3', 'tls-min-version': 'TLS1.3' };
    const etcd = await etcdConfig({
      ...given,
      'listen-client-urls': `${clients}://127.0.0.1:1`,
      'advertise-client-urls': `${clients}://127.0.0.1:1`,
      'listen-peer-urls': `${peers}://127.0.0.1:2`,
    });
    for (const { selfSigned, tls } of [serveConfig(given), etcd]) {
      t.strictSame(selfSigned, { sides, validYears: 3 });
      t.equal(tls?.client?.minVersion, clients === 'https' ? 'TLS1.3' : undefined);
      t.equal(tls?.peer?.skipVerify, peers === 'https' ? true : undefined);
    }
  }
});

t.test('dev ignores the variables of these settings', async (t) => {
  const configsWith = (variables: Given) =>
    readDevConfigs(readServerSettings({}, variables), createTerminal(streams, {}));
  const variables = { KVORUM_BIND: '127.0.0.1:4', KVORUM_AUTO_TLS: 'true' };
  t.strictSame(configsWith(variables), configsWith({}));
});

t.test(
  "progress notifications come every 5 seconds, and every 10 minutes with etcd's flags",
  async (t) => {
    t.equal(serveConfig({}).watchProgressMs, 5_000);
    t.equal((await etcdConfig({})).watchProgressMs, 600_000);
  },
);

t.test('a setting that cannot have its effect stops serve', async (t) => {
  for (const [flags, message] of [
    [{ 'cipher-suites': 'TLS_AES_128_GCM_SHA256' }, /^--cipher-suites requires TLS/],
    [{ ...TLS, 'tls-max-version': '1.2' }, /expected TLS1.2 or TLS1.3/],
    [{ ...TLS, 'peer-cert-allowed-cn': ',' }, /^--peer-cert-allowed-cn is empty/],
    [{ ...TLS, 'client-cert-allowed-cn': 'a' }, /cannot be enforced.*add --client-cert-auth/],
    [{ ...TLS, 'client-cert-allowed-hostname': 'a' }, /cannot be enforced/],
    [{ ...TLS, 'peer-client-cert-file': 'dial.crt' }, /^--peer-client-key-file is not given/],
    [{ ...TLS, 'peer-client-key-file': 'dial.key' }, /no effect without --peer-client-cert-file/],
    [{ ...TLS, 'peer-auto-tls': 'true' }, /^--cert-file cannot be combined with --peer-auto-tls/],
    [{ 'auto-tls': 'true', 'client-cert-auth': 'true' }, /^--client-cert-auth cannot be combined/],
    [{ 'peer-auto-tls': 'true', 'peer-cert-allowed-cn': 'a' }, /cannot be combined/],
    [{ ...TLS, 'self-signed-cert-validity': '2' }, /no effect without --auto-tls or --peer-auto/],
    [{ 'bind-client': '127.0.0.1:3' }, /^--bind-client needs a client port to advertise/],
    [{ 'log-file-size': '1MB' }, /no effect without --log-file$/],
    [{ 'log-file': 'log', 'log-file-count': '1' }, /no effect without --log-file-size/],
    [{ 'watch-progress-notify-interval': '10ms' }, /from 100 ms/],
  ] as const) {
    t.throws(() => serveConfig(flags), { message }, JSON.stringify(flags));
  }
});
