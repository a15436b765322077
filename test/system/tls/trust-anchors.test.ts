/** Certificates are verified by Go's rules where OpenSSL's defaults differ. */

import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect, createServer, type TLSSocket } from 'node:tls';
import t from 'tap';
import { ClientCertificates, TLS_RELOAD_MS } from '../../../include/tls.ts';
import { isValidFor } from '../../../src/tls/names.ts';
import { loadCredentials, Trust } from '../../../src/tls/secure-context.ts';
import { skipFileWithout } from '../../support/requirements.ts';
import { createAuthority } from '../../support/tls/authority.ts';
import { answerOf, openPort, openWay, Today } from '../../support/tls/port.ts';

skipFileWithout('openssl');

const cwd = t.testdir({ 'empty.conf': '[req]\ndistinguished_name = name\n[name]\n' });
const CA = 'basicConstraints=critical,CA:TRUE';
const NAMES = 'subjectAltName=IP:127.0.0.1,DNS:*.etcd,DNS:Exact.example';

function issue(name: string, issuer: string, extensions: readonly string[], key = 'ed25519'): void {
  const signer = issuer === name ? [] : ['-CA', `${issuer}.pem`, '-CAkey', `${issuer}.key`];
  const args = [
    ...['req', '-x509', '-config', 'empty.conf', '-nodes', '-newkey', key, ...signer],
    ...['-subj', `/CN=${name}`, '-keyout', `${name}.key`, '-out', `${name}.pem`],
    ...extensions.flatMap((extension) => ['-addext', extension]),
  ];
  execFileSync('openssl', args, { cwd, stdio: 'pipe' });
}

issue('root', 'root', [CA]);
issue('issuing', 'root', [CA]);
issue('sibling', 'root', [CA]);
issue('leaf', 'issuing', [NAMES]);
issue('servers', 'root', [CA, 'extendedKeyUsage=serverAuth']);
issue('restricted', 'servers', [NAMES]);
issue('pinned', 'pinned', [NAMES, 'basicConstraints=CA:FALSE']);
issue('forged', 'pinned', [NAMES]);
issue('weak', 'weak', [CA], 'rsa:1024');

function load(own: string, trusted: string) {
  const file = (name: string) => ({ path: join(cwd, name), setting: '--file' });
  const files = {
    certFile: file(`${own}.pem`),
    keyFile: file(`${own}.key`),
    trustedCaFile: file(`${trusted}.pem`),
  };
  return loadCredentials({ ...files, crlFile: undefined, trust: Trust.Authorities }, Date.now());
}

/** Returns whether the client trusts the server, and the server the client. Both present `own`. */
async function verify(own: string, trusted: string): Promise<[boolean, boolean]> {
  const { options, context: secureContext } = load(own, trusted);
  const server = createServer({ ...options, requestCert: true, rejectUnauthorized: false });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as { port: number };
  const client = connect({ host: '127.0.0.1', port, secureContext, rejectUnauthorized: false });
  const [accepted] = (await once(server, 'secureConnection')) as [TLSSocket];
  const verdicts: [boolean, boolean] = [client.authorized, accepted.authorized];
  accepted.on('error', () => undefined);
  client.destroy();
  await new Promise((resolve) => server.close(resolve));
  return verdicts;
}

t.test('every CA in the CA file is a trust anchor', async (t) => {
  t.strictSame(await verify('leaf', 'issuing'), [true, true], 'an intermediate CA');
  t.strictSame(await verify('pinned', 'pinned'), [true, true], 'a self-signed certificate');
  t.strictSame(await verify('leaf', 'sibling'), [false, false], 'another CA of the same root');
  t.strictSame(await verify('forged', 'pinned'), [false, false], 'only a CA may sign');
  t.strictSame(await verify('restricted', 'servers'), [true, false], "the CA's usage applies");
});

t.test('an intermediate CA is not trusted outside its validity period', async (t) => {
  const root = createAuthority(cwd);
  const periods = {
    expired: { from: '20200101000000Z', to: '20210101000000Z' },
    early: { from: '20900101000000Z', to: '20910101000000Z' },
  };
  for (const [name, period] of Object.entries(periods)) {
    const { certFile } = root.issue(name, { ...period, names: '', isAuthority: true });
    issue(`${name}-leaf`, name, [NAMES]);
    const bundle = [root.caFile, certFile].map((path) => readFileSync(path));
    writeFileSync(join(cwd, 'bundle.pem'), Buffer.concat(bundle));
    t.strictSame(await verify(`${name}-leaf`, name), [false, false], `${name}, alone`);
    t.strictSame(await verify(`${name}-leaf`, 'bundle'), [false, false], `${name}, with its root`);
  }
});

t.test('a running server and client stop trusting a CA when it expires', async (t) => {
  const settings = {
    certFile: join(cwd, 'leaf.pem'),
    keyFile: join(cwd, 'leaf.key'),
    trustedCaFile: join(cwd, 'issuing.pem'),
  };
  let aheadMs = 0;
  const createClock = (): Today => new Today(() => Date.now() + aheadMs);
  const [serverClock, clientClock] = [createClock(), createClock()];
  const client = { ...settings, clientCertificates: ClientCertificates.Demanded };
  const { port, log } = await openPort(t, { client, clock: serverClock });
  const dialer = openWay(settings, {}, clientClock);
  t.teardown(() => dialer.close());
  const echo = async (): Promise<string> => {
    const stream = dialer.open('127.0.0.1', port);
    return answerOf(stream).finally(() => stream.destroy());
  };
  t.equal(await echo(), 'hello');

  aheadMs = 31 * 24 * 3_600_000;
  serverClock.advance(TLS_RELOAD_MS);
  t.match(await echo(), /the certificate shown was rejected/);
  t.ok(log.lines.some(({ event }) => event === 'trusted CA is expired or not yet valid'));
  clientClock.advance(TLS_RELOAD_MS);
  t.match(await echo(), /UNABLE_TO_GET_ISSUER_CERT/);

  aheadMs = 0;
  for (const clock of [serverClock, clientClock]) clock.advance(TLS_RELOAD_MS);
  t.equal(await echo(), 'hello', 'and trust it again when their clocks are corrected');
});

t.test('a weak certificate is reported with its file', async (t) => {
  t.throws(() => load('weak', 'root'), /weak\.pem: .* too weak: .* 2048 bits/);
  t.equal(load('leaf', 'weak').weakAuthority?.subject, 'CN=weak');
});

t.test('a wildcard stands for exactly one label, however short the name', async (t) => {
  const leaf = new X509Certificate(readFileSync(join(cwd, 'leaf.pem')));
  const valid = ['m1.etcd', 'M_1.etcd.', 'exact.example'];
  const invalid = ['etcd', '.etcd', 'a.m1.etcd', 'a.exact.example', 'leaf'];
  t.strictSame(
    [...valid, ...invalid].filter((host) => isValidFor(leaf, host)),
    valid,
  );
});
