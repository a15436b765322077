/** Security settings in etcd's config file and environment are enforced, or they stop the start. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { type EtcdOptions, readOptions } from '../../../src/commands/etcd/options.ts';

const path = join(t.testdir(), 'etcd.yaml');

function read(text: string, ...flags: readonly string[]): Promise<EtcdOptions> {
  writeFileSync(path, text);
  return readOptions(['--config-file', path, ...flags], {});
}

async function flagsOf(text: string): Promise<Record<string, string>> {
  const { given, warnings } = await read(text);
  return { ...Object.fromEntries(given), ...Object.fromEntries(warnings.map((w) => [w, ''])) };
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

t.test("every key of etcd's transport security sections sets its flag", async (t) => {
  for (const [key, value, client, peer] of SECURITY_KEYS) {
    for (const [side, flag] of Object.entries({ client, peer })) {
      const flags = await flagsOf(`${side}-transport-security: {${key}: ${value}}`);
      t.strictSame(flags, flag === undefined ? {} : { [flag]: value }, `${side}: ${key}`);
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
  for (const text of ['peer-transport-security: {ca-file: }', 'scale: 1', 'a: &a {b: *a}']) {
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

t.test('a security flag that the file overrides is reported', async (t) => {
  const { warnings } = await read('name: a', '--client-cert-auth');
  t.match(warnings, [/^--client-cert-auth is ignored: with --config-file/]);
});
