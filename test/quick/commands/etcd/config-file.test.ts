/** etcd's config file is decoded as in etcd. Security settings are enforced, or stop the start. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { type EtcdOptions, readOptions } from '../../../../src/commands/etcd/options.ts';

const path = join(t.testdir(), 'etcd.yaml');

function read(text: string, ...flags: readonly string[]): Promise<EtcdOptions> {
  writeFileSync(path, text);
  return readOptions(['--config-file', path, ...flags], {});
}

async function flagsOf(text: string): Promise<Record<string, string>> {
  const { given, warnings } = await read(text);
  const flags = [...given].filter(([name]) => name !== 'advertise-client-urls');
  return { ...Object.fromEntries(flags), ...Object.fromEntries(warnings.map((w) => [w, ''])) };
}

/** The fields of etcd's securityConfig: a value, and the flag for clients and for peers. */
const SECURITY_KEYS = [
  ['cert-file', 'x', 'cert-file', 'peer-cert-file'],
  ['key-file', 'x', 'key-file', 'peer-key-file'],
  ['client-cert-file', 'x', 'client-cert-file', 'peer-client-cert-file'],
  ['client-key-file', 'x', 'client-key-file', 'peer-client-key-file'],
  ['client-cert-auth', 'true', 'client-cert-auth', 'peer-client-cert-auth'],
  ['trusted-ca-file', 'x', 'trusted-ca-file', 'peer-trusted-ca-file'],
  ['auto-tls', 'true', 'auto-tls', 'peer-auto-tls'],
  ['allowed-cn', 'x', 'client-cert-allowed-cn', 'peer-cert-allowed-cn'],
  ['allowed-hostname', 'x', 'client-cert-allowed-hostname', 'peer-cert-allowed-hostname'],
  ['skip-client-san-verification', 'true', undefined, 'peer-skip-client-san-verification'],
] as const;

t.test("every key of etcd's transport security sections sets its flag, or warns", async (t) => {
  for (const [key, value, client, peer] of SECURITY_KEYS) {
    for (const [side, flag] of Object.entries({ client, peer })) {
      const flags = await flagsOf(`${side}-transport-security: {${key}: ${value}}`);
      if (flag !== undefined) t.strictSame(flags, { [flag]: value }, `${side}: ${key}`);
      else t.match(Object.keys(flags), { length: 1, 0: /san-verification in .* is ignored/ });
    }
  }
});

t.test('a restriction is found in every form that etcd reads', async (t) => {
  for (const text of [
    'peer-transport-security: {allowed-cn: [a, b]}',
    'Peer-Transport-Security: {Allowed-CN: [a, b]}',
    'peer-transport-security: {<<: {allowed-cn: [a, b]}}',
    '<<: {peer-transport-security: {allowed-cn: [a, b]}}',
  ]) {
    t.strictSame(await flagsOf(text), { 'peer-cert-allowed-cn': 'a,b' }, text);
  }
});

t.test('the credentials for discovery are read', async (t) => {
  const client = '{dial-timeout: 5, secure: {cacert: ca}, auth: {username: ann}}';
  t.strictSame(await flagsOf(`discovery-config: {token: x, client: ${client}}`), {
    'discovery-token': 'x',
    'discovery-dial-timeout': '5ns',
    'discovery-cacert': 'ca',
    'discovery-user': 'ann',
  });
});

t.test('a scalar is converted to the type of its setting', async (t) => {
  for (const [text, flag, value] of [
    ['enable-v2: yes', 'enable-v2', 'true'],
    ['enable-v2: Off', 'enable-v2', 'false'],
    ['proxy: off', 'proxy', 'off'],
    ['name: e1', 'name', 'e1'],
    ['name: 01', 'name', '1'],
    ['name: "01"', 'name', '01'],
    ['name: 2024-01-01', 'name', '2024-01-01'],
    ['data-dir: .', 'data-dir', '.'],
    ['snapshot-count: 10_000', 'snapshot-count', '10000'],
    ['snapshot-count: 0x10', 'snapshot-count', '16'],
    ['quota-backend-bytes: 8.589934592e+09', 'quota-backend-bytes', '8589934592'],
    ['grpc-keepalive-timeout: 40000000000', 'grpc-keepalive-timeout', '40000000000ns'],
    ['grpc-keepalive-timeout: 40s', 'grpc-keepalive-timeout', '40s'],
    ['socket-options: {reuse-port: no}', 'socket-reuse-port', 'false'],
    ['{"name": "json", "log-outputs": []}', 'name', 'json'],
    ['name: first\n---\nname: second', 'name', 'first'],
  ] as const) {
    t.strictSame(await flagsOf(text), { [flag]: value }, text);
  }
  await t.rejects(read('enable-v2: maybe'), /invalid value "maybe" for enable-v2 in .*etcd\.yaml/);
  await t.rejects(read('log-outputs: [{a: b}]'), /invalid value for log-outputs in /);
});

t.test('the last of repeated keys applies, with a warning', async (t) => {
  const { given, warnings } = await read('name: a\nname: b');
  t.equal(given.get('name'), 'b');
  t.match(warnings, [/^name is repeated in /]);
});

t.test('a TLS key outside its place is enforced, unless its section sets it', async (t) => {
  const { given, warnings } = await read(`
peer-transport-security: {cert-file: right, peer-client-cert-auth: yes}
peer-cert-file: wrong
client-cert-auth: true`);
  t.match(Object.fromEntries(given), {
    'peer-cert-file': 'right',
    'peer-client-cert-auth': 'true',
    'client-cert-auth': 'true',
  });
  t.equal(warnings.filter((text) => text.startsWith('etcd ignores ')).length, 3);
});

t.test('the removed ca-file is accepted only along with its successor', async (t) => {
  const both = await read('peer-transport-security: {ca-file: a, trusted-ca-file: a}');
  t.match(both.warnings, [/^unknown key peer-transport-security.ca-file/]);
  await t.rejects(read('peer-transport-security: {ca-file: a}'), /unknown security setting/);
  await t.resolves(readOptions([], { ETCD_CA_FILE: 'a', ETCD_TRUSTED_CA_FILE: 'a' }));
});

t.test('variables of images and clients cause a warning without their value', async (t) => {
  for (const name of ['VERSION', 'SSL_DIR', 'EXTRA_AUTH_FLAGS', 'CACERT', 'ROOT_PASSWORD']) {
    const { warnings } = await readOptions([], { [`ETCD_${name}`]: 'x' });
    t.strictSame(warnings, [`unrecognized environment variable ETCD_${name}`]);
  }
  await t.resolves(readOptions([], { ETCD_TLS_ENABLED: 'false' }));
});

t.test('a name that would be read as another name is rejected', async (t) => {
  for (const names of ['["Doe, Jo"]', '"a,b"', '[""]', '[" a"]', '[[a]]', '[null]']) {
    await t.rejects(read(`peer-transport-security: {allowed-cn: ${names}}`), /invalid name/, names);
  }
});

t.test('an unknown security setting in the file stops the start', async (t) => {
  for (const text of [
    'peer-transport-security: {allowed-cns: [a]}',
    'peer-transport-security: {anything: 1}',
    'peer-transport-security: {allowed-cn: {a: b}}',
    'peer-transport-security: [{allowed-cn: a}]',
    'client-transport-security: strict',
    'client-transport-security: {crl-file: x}',
    'peer-transport: {cert-file: x}',
    'allowed-cn: [a]',
    'peer_ca_file: x',
    'host-whitelsit: a',
    'discovery-config: {client: {secure: {server-name: a}}}',
  ]) {
    await t.rejects(read(text), /unknown security setting .* in .*etcd\.yaml/, text);
  }
});

t.test('an empty or non-security unknown key does not stop the start', async (t) => {
  t.strictSame(await flagsOf('client-transport-security:\npeer-transport-security: {}'), {});
  for (const text of ['peer-transport-security: {ca-file: }', 'scale: 1', 'a: &a 1\nname: *a']) {
    t.match((await read(text)).warnings, [/^unknown key /], text);
  }
});

t.test('an unknown security setting in the environment stops the start', async (t) => {
  for (const name of ['ETCD_PEER_ALLOWED_CN', 'ETCD_PEER_CA_FILE', 'ETCD_client_cert_auth']) {
    const message = `unknown security setting ${name} in the environment`;
    await t.rejects(readOptions([], { [name]: 'x' }), { message });
  }
});

t.test('Kubernetes service variables only cause a warning', async (t) => {
  for (const name of ['ETCD_TLS_SERVICE_HOST', 'ETCD_SERVICE_PORT_SSL', 'ETCD_TLS_PORT_2379_TCP']) {
    t.match((await readOptions([], { [name]: 'x' })).warnings, [/^unrecognized environment/]);
  }
});

t.test('a security flag that the file repeats is reported', async (t) => {
  const file = 'client-transport-security: {client-cert-auth: true}';
  const { warnings } = await read(file, '--client-cert-auth');
  t.match(warnings, [/^--client-cert-auth is ignored: with --config-file/]);
});

t.test('a protection that only a flag beside the file asks for stops the start', async (t) => {
  const message = /^--[a-z-]+ is ignored: .*; move it into that file/;
  for (const file of ['name: a', 'client-transport-security: {client-cert-auth: false}']) {
    await t.rejects(read(file, '--client-cert-auth'), { message });
  }
  await t.rejects(read('name: a', '--backup-target=/backups'), { message });
  for (const flag of [
    ...['--client-cert-auth=false', '--auth-token=simple', '--cors=*'],
    ...['--discovery-insecure-skip-tls-verify', '--auth-token=jwt,priv-key=key.pem'],
    ...['--auth-token-ttl=600', '--bcrypt-cost=4', '--self-signed-cert-validity=10'],
    ...['--cors=https://ui.example', '--host-whitelist=ui.example', '--audit-log-files=3'],
  ]) {
    await t.resolves(read('name: a', flag), flag);
  }
});
