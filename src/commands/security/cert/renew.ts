/** `kvorum cert renew`: reissues certificates with the same names and keys and a later expiry. */

import {
  AUTHORITY_DAYS,
  CERTIFICATE_DAYS,
  CERTIFICATE_WARNING_DAYS,
} from '../../../../include/certificates.ts';
import { daysLeft, describeCertificate } from '../../../tls/certificates/describe.ts';
import { renewCertificate } from '../../../tls/certificates/issue.ts';
import type { Terminal } from '../../terminal/terminal.ts';
import {
  AUTHORITY,
  certificatePath,
  checkAuthorityExpiry,
  describeFile,
  listNames,
  readAuthority,
  readPem,
  writeCertificate,
} from './files.ts';
import { printCertificate } from './issue.ts';

/** The flags of `cert renew`. */
export type RenewOptions = {
  readonly dir: string;
  /** Base names of the certificates. If empty, all but the CA are renewed. */
  readonly names: readonly string[];
  readonly due: boolean;
  /** Validity in days. Undefined selects the default for each kind of certificate. */
  readonly days: number | undefined;
  readonly nowMs: number;
};

/**
 * Renews certificates. Their private keys are not needed and may be stored elsewhere.
 *
 * @throws CommandError
 */
export async function renewCertificates(terminal: Terminal, options: RenewOptions): Promise<void> {
  const { dir, nowMs } = options;
  let authority = readAuthority(dir);
  const names =
    options.names.length > 0
      ? [...new Set(options.names)]
      : listNames(dir).filter((name) => name !== AUTHORITY);
  if (!names.includes(AUTHORITY)) checkAuthorityExpiry(terminal, dir, authority, nowMs);
  // Read all certificates before writing any.
  const old = names.map((name) => {
    const path = certificatePath(dir, name);
    const certificate = readPem(path);
    return {
      name,
      path,
      certificate,
      left: daysLeft(describeFile(path, certificate), nowMs),
    };
  });
  // The CA comes first, because its expiry caps that of the others.
  old.sort((a, b) => Number(b.name === AUTHORITY) - Number(a.name === AUTHORITY));
  for (const { name, path, certificate, left } of old) {
    if (options.due && left >= CERTIFICATE_WARNING_DAYS) continue;
    const days = options.days ?? (name === AUTHORITY ? AUTHORITY_DAYS : CERTIFICATE_DAYS);
    const renewed = await renewCertificate(certificate, { nowMs, days }, authority);
    writeCertificate(dir, name, renewed);
    if (name === AUTHORITY) authority = { ...authority, certificate: renewed };
    printCertificate(terminal, path, describeCertificate(renewed));
  }
}
