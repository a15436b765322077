/** A CA in its own directory, which issues certificates with the system's openssl. */

import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { skipFileWithout } from '../requirements.ts';

skipFileWithout('openssl');

const CONFIGURATION = `
[ca]
default_ca = own
[own]
dir = .
database = index
new_certs_dir = .
serial = serial
crlnumber = crl-number
default_md = sha256
default_days = 30
default_crl_days = 30
policy = any
copy_extensions = copy
unique_subject = no
[any]
commonName = optional
[req]
distinguished_name = name
[name]
[authority]
basicConstraints = critical, CA:true
keyUsage = critical, keyCertSign, cRLSign
subjectKeyIdentifier = hash
`;

/** The contents of a certificate. */
export type Wanted = {
  readonly commonName?: string;
  /** `DNS:a.example,IP:10.0.0.1`; none when empty. */
  readonly names?: string;
  /** Makes it an intermediate CA. */
  readonly isAuthority?: boolean;
  /** `YYYYMMDDHHMMSSZ` */
  readonly from?: string;
  readonly to?: string;
};

/** The paths of a certificate and its key. */
export type Issued = { readonly certFile: string; readonly keyFile: string };

/** A CA for tests. */
export type Authority = {
  readonly caFile: string;
  readonly crlFile: string;
  readonly issue: (name: string, wanted?: Wanted) => Issued;
  /** Revokes a certificate and rewrites the CRL. */
  readonly revoke: (issued: Issued) => void;
  /** Writes the CRL, which is initially empty. @param until `YYYYMMDDHHMMSSZ` */
  readonly writeList: (until?: string) => void;
};

/** Creates a CA. @param directory an empty directory for its files */
export function createAuthority(directory: string, name = 'test CA'): Authority {
  const at = (file: string): string => join(directory, file);
  const openssl = (...args: readonly string[]): void => {
    execFileSync('openssl', args, { cwd: directory, stdio: 'pipe' });
  };
  const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes'];
  writeFileSync(at('ca.conf'), CONFIGURATION);
  writeFileSync(at('index'), '');
  writeFileSync(at('serial'), '1000');
  writeFileSync(at('crl-number'), '01');
  const authority = ['-extensions', 'authority', '-subj', `/CN=${name}`];
  const files = ['-keyout', 'ca.key', '-out', 'ca.pem'];
  openssl('req', '-x509', '-config', 'ca.conf', '-days', '30', ...key, ...authority, ...files);
  const ca = ['-config', 'ca.conf', '-cert', 'ca.pem', '-keyfile', 'ca.key', '-batch', '-notext'];
  const writeList = (until?: string): void => {
    const end = until === undefined ? [] : ['-crl_lastupdate', '20200101000000Z'];
    const next = until === undefined ? [] : ['-crl_nextupdate', until];
    openssl('ca', ...ca, '-gencrl', ...end, ...next, '-out', 'crl.pem');
  };
  return {
    caFile: at('ca.pem'),
    crlFile: at('crl.pem'),
    issue: (file, wanted = {}) => {
      const { commonName = file, names = 'DNS:localhost,IP:127.0.0.1', from, to } = wanted;
      const asked = ['-subj', `/CN=${commonName}`, '-keyout', `${file}.key`, '-out', `${file}.csr`];
      const alternative = names === '' ? [] : ['-addext', `subjectAltName=${names}`];
      if (wanted.isAuthority) asked.push('-addext', 'basicConstraints=critical,CA:TRUE');
      openssl('req', '-new', '-config', 'ca.conf', ...key, ...asked, ...alternative);
      const start = from === undefined ? [] : ['-startdate', from];
      const end = to === undefined ? [] : ['-enddate', to];
      openssl('ca', ...ca, ...start, ...end, '-in', `${file}.csr`, '-out', `${file}.pem`);
      return { certFile: at(`${file}.pem`), keyFile: at(`${file}.key`) };
    },
    revoke: ({ certFile }) => {
      openssl('ca', ...ca, '-revoke', certFile);
      writeList();
    },
    writeList,
  };
}
