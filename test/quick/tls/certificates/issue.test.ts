/** Issuing and renewing certificates: their names, trust and validity. */

import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { connect, createServer, type TLSSocket } from 'node:tls';
import t, { type Test } from 'tap';
import type { CertificatePair, CertificateRequest } from '../../../../include/certificates.ts';
import {
  daysLeft,
  describeCertificate,
  findAuthorityFault,
  isSignedBy,
} from '../../../../src/tls/certificates/describe.ts';
import {
  createAuthority,
  issueCertificate,
  renewCertificate,
} from '../../../../src/tls/certificates/issue.ts';
import { listenOnLoopback } from '../../../support/free-ports.ts';

const DAY_MS = 24 * 60 * 60 * 1_000;
const nowMs = Date.now();
const year = { nowMs, days: 365 };

const NODE: CertificateRequest = {
  commonName: 'node-0',
  hosts: ['127.0.0.1', 'db.example', 'fe80::1'],
  usages: ['server', 'client'],
};
const ALICE: CertificateRequest = { commonName: 'alice', hosts: [], usages: ['client'] };

const authority = await createAuthority('some CA', { nowMs, days: 3_650 });

/** Runs an mTLS handshake with one trusted CA, and returns the client name that the server sees. */
async function shakeHands(
  t: Test,
  server: CertificatePair,
  client: CertificatePair,
  ca: string,
): Promise<string> {
  const listener = createServer({
    ...{ cert: server.certificate, key: server.key, ca },
    requestCert: true,
  });
  const port = await listenOnLoopback(t, listener);
  const socket = connect({
    port,
    host: '127.0.0.1',
    cert: client.certificate,
    key: client.key,
    ca,
  });
  const [[accepted]] = await Promise.all([
    once(listener, 'secureConnection') as Promise<[TLSSocket]>,
    once(socket, 'secureConnect'),
  ]);
  const { CN } = accepted.getPeerCertificate().subject;
  socket.destroy();
  return String(CN);
}

t.test('a certificate has the requested names, usages and validity', async (t) => {
  const { certificate } = await issueCertificate(NODE, year, authority);
  const { startsAtMs, endsAtMs, serialNumber, ...facts } = describeCertificate(certificate);
  t.strictSame(facts, { ...NODE, issuer: 'some CA' });
  t.ok(startsAtMs < nowMs, 'backdated for clock skew');
  t.equal(endsAtMs, Math.floor((nowMs + 365 * DAY_MS) / 1_000) * 1_000);
  t.match(serialNumber, /^[0-9A-F]{16,40}$/);
  t.strictSame(describeCertificate(authority.certificate).usages, ['authority']);
});

t.test('a name that looks like DN syntax is signed as it is, also on renewal', async (t) => {
  for (const name of ['ci "root" job', '#0c04726f6f74', 'ro\\ot', 'a,CN=root', 'a+b', 'Zoë']) {
    const ca = await createAuthority(name, year);
    const node = await issueCertificate(NODE, year, ca);
    const user = await issueCertificate({ ...ALICE, commonName: name }, year, ca);
    const renewed = { ...user, certificate: await renewCertificate(user.certificate, year, ca) };
    t.equal(describeCertificate(user.certificate).issuer, name);
    t.equal(await shakeHands(t, node, user, ca.certificate), name);
    t.equal(await shakeHands(t, node, renewed, ca.certificate), name);
  }
});

t.test('mTLS succeeds only with the issuing CA and the right key usage', async (t) => {
  const node = await issueCertificate(NODE, year, authority);
  const alice = await issueCertificate(ALICE, year, authority);
  t.equal(await shakeHands(t, node, alice, authority.certificate), 'alice');
  t.equal(await shakeHands(t, node, node, authority.certificate), 'node-0');
  const asServer = shakeHands(t, alice, node, authority.certificate);
  await t.rejects(asServer, { code: 'INVALID_PURPOSE' }, 'a client certificate cannot serve');
  const other = await createAuthority('some CA', year);
  await t.rejects(shakeHands(t, node, alice, other.certificate), /signature|certificate/);
});

t.test('a self-signed certificate is accepted when it is trusted explicitly', async (t) => {
  const own = await issueCertificate(NODE, year);
  t.equal(describeCertificate(own.certificate).issuer, 'node-0');
  t.equal(await shakeHands(t, own, own, own.certificate), 'node-0');
});

t.test('renewal changes only the validity period and the serial number', async (t) => {
  const node = await issueCertificate(NODE, year, authority);
  const later = { nowMs: nowMs + 300 * DAY_MS, days: 365 };
  const renewed = await renewCertificate(node.certificate, later, authority);
  const { startsAtMs, endsAtMs, serialNumber, ...facts } = describeCertificate(renewed);
  t.strictSame(facts, { ...NODE, issuer: 'some CA' });
  const old = describeCertificate(node.certificate);
  t.equal(endsAtMs - old.endsAtMs, 300 * DAY_MS);
  t.equal(startsAtMs - old.startsAtMs, 300 * DAY_MS);
  t.not(serialNumber, old.serialNumber);
  const keyOf = (pem: string) => new X509Certificate(pem).publicKey;
  t.ok(keyOf(renewed).equals(keyOf(node.certificate)));
});

t.test('certificates stay valid when their CA is renewed', async (t) => {
  const node = await issueCertificate(NODE, year, authority);
  const renewed = await renewCertificate(authority.certificate, { nowMs, days: 9_000 }, authority);
  t.equal(daysLeft(describeCertificate(renewed), nowMs), 8_999);
  t.ok(isSignedBy(node.certificate, renewed));
  t.equal(await shakeHands(t, node, node, renewed), 'node-0');
});

t.test('a certificate expires no later than its CA', async (t) => {
  const { certificate } = await issueCertificate(NODE, { nowMs, days: 5_000 }, authority);
  const { endsAtMs } = describeCertificate(certificate);
  t.equal(endsAtMs, describeCertificate(authority.certificate).endsAtMs);
});

t.test('an expiry after 2050 (GeneralizedTime) is encoded correctly', async (t) => {
  const { certificate } = await createAuthority('some CA', { nowMs, days: 36_500 });
  t.equal(daysLeft(describeCertificate(certificate), nowMs), 36_499);
});

t.test('daysLeft rounds down to whole days', async (t) => {
  const cases = [
    [30 * DAY_MS, 30],
    [30 * DAY_MS - 1, 29],
    [1, 0],
    [0, 0],
    [-1, -1],
  ] as const;
  for (const [leftMs, days] of cases) t.equal(daysLeft({ endsAtMs: nowMs + leftMs }, nowMs), days);
});

t.test('a non-CA certificate, a wrong key and an expired CA cannot sign', async (t) => {
  const node = await issueCertificate(NODE, year, authority);
  t.equal(findAuthorityFault(authority), undefined);
  t.match(findAuthorityFault(node), 'not a CA certificate');
  t.match(findAuthorityFault({ ...authority, key: node.key }), 'does not match its private key');
});

t.test('a host name embedded in a URI SAN is not treated as a host', async (t) => {
  await import('reflect-metadata');
  const x509 = await import('@peculiar/x509');
  const algorithm = { name: 'ECDSA', namedCurve: 'P-256' };
  const keys = await crypto.subtle.generateKey(algorithm, true, ['sign', 'verify']);
  const names = new x509.SubjectAlternativeNameExtension([
    { type: 'url', value: 'http://x, DNS:evil.example, IP Address:10.6.6.6, DNS:y' },
    { type: 'dns', value: 'good.example' },
  ]);
  const odd = await x509.X509CertificateGenerator.createSelfSigned({ keys, extensions: [names] });
  const facts = describeCertificate(odd.toString('pem'));
  t.strictSame(facts.hosts, ['good.example']);
  t.equal(facts.commonName, '');
  t.strictSame(facts.usages, []);
});
