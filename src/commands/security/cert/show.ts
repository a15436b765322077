/** `kvorum cert show`: prints the details of certificates from any issuer. */

import { daysLeft } from '../../../tls/certificates/describe.ts';
import { CommandError, ExitCode } from '../../line/errors.ts';
import { type Format, textFormat } from '../../line/settings.ts';
import { type CertificateRow, printCertificates } from '../../printers/certificate-table.ts';
import type { Terminal } from '../../terminal/terminal.ts';
import { certificatePath, describeFile, listNames, readPem } from './files.ts';

/** Matches each certificate in a PEM file, which may hold a chain or a CA bundle. */
const BLOCK = /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g;

/**
 * Prints certificates.
 *
 * @param files the files to show; if empty, all certificates in `directory`
 * @throws CommandError
 */
export function showCertificates(
  terminal: Terminal,
  format: Format,
  files: readonly string[],
  directory: string,
  nowMs: number,
): void {
  const paths =
    files.length > 0 ? files : listNames(directory).map((name) => certificatePath(directory, name));
  if (paths.length === 0) {
    throw new CommandError(ExitCode.Error, `${directory} contains no certificates (*.crt files)`);
  }
  printCertificates(
    terminal.write,
    textFormat(format),
    paths.flatMap((path) => rowsOf(path, nowMs)),
  );
}

function rowsOf(path: string, nowMs: number): CertificateRow[] {
  const text = readPem(path);
  const certificates = text.match(BLOCK) ?? [text];
  return certificates.map((certificate) => {
    const facts = describeFile(path, certificate);
    return { file: path, ...facts, daysLeft: daysLeft(facts, nowMs) };
  });
}
