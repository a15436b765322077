/** Reading the subject alternative names of a certificate. */

import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import t from 'tap';
import { describeCertificate } from '../../../src/tls/certificates/describe.ts';
import { namesOf } from '../../../src/tls/names.ts';
import { needs } from '../../support/requirements.ts';

const CONFIGURATION = `
[req]
distinguished_name = name
x509_extensions = own
[name]
[own]
subjectAltName = @names
[names]
URI.1 = "http://x, DNS:evil.example, IP Address:10.6.6.6, y"
DNS.1 = good.example
IP.1 = 10.0.0.1
`;

t.test('a name embedded in a URI SAN is ignored', needs('openssl'), async (t) => {
  const cwd = t.testdir({ 'own.conf': CONFIGURATION });
  const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-keyout', 'key'];
  const request = ['req', '-x509', '-config', 'own.conf', '-subj', '/CN=x', ...key];
  const pem = execFileSync('openssl', request, { cwd, stdio: 'pipe' });
  const certificate = new X509Certificate(pem);
  t.match(certificate.subjectAltName, 'DNS:evil.example', 'it is written there');
  t.match(namesOf(certificate), { hostnames: ['good.example'], addresses: ['10.0.0.1'] });
  t.strictSame(describeCertificate(pem).hosts, ['good.example', '10.0.0.1']);
});
