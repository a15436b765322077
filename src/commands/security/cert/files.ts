/**
 * The certificate directory of `kvorum cert`: NAME.crt and NAME.key, with `ca` for the CA.
 *
 * Only the owner can read the keys and a directory created for them. Files are replaced atomically:
 * a concurrent reader sees either the old or the new content.
 */

import { createPrivateKey } from 'node:crypto';
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import {
  CERTIFICATE_WARNING_DAYS,
  type CertificateInfo,
  type CertificatePair,
} from '../../../../include/certificates.ts';
import { codeTextOf } from '../../../base/errors.ts';
import { normalizePem } from '../../../base/pem.ts';
import { messageLine } from '../../../base/printable.ts';
import { shellLine } from '../../../base/shell-word.ts';
import { readUserBytes, UserFileError } from '../../../base/user-file.ts';
import {
  daysLeft,
  describeCertificate,
  findAuthorityFault,
} from '../../../tls/certificates/describe.ts';
import { CommandError, ExitCode } from '../../line/errors.ts';
import type { Terminal } from '../../terminal/terminal.ts';

/** Base name of the CA's files. */
export const AUTHORITY = 'ca';

/** File modes. The directory and the keys are private; certificates are world-readable. */
const DIRECTORY_MODE = 0o700;
const KEY_MODE = 0o600;
const CERTIFICATE_MODE = 0o644;

/** Private keys, and those that a crash left half written, as .gitignore patterns. */
const KEY_PATTERNS = ['/*.key', '/*.key.new'];

/** Returns the path of the named certificate. */
export function certificatePath(directory: string, name: string): string {
  return join(directory, `${name}.crt`);
}

/** Returns the path of the named private key. */
export function keyPath(directory: string, name: string): string {
  return join(directory, `${name}.key`);
}

/** Returns true if a certificate or key with this name exists. */
export function certificateExists(directory: string, name: string): boolean {
  return existsSync(certificatePath(directory, name)) || existsSync(keyPath(directory, name));
}

/** Returns the names of all certificates, the CA first. @throws CommandError */
export function listNames(directory: string): string[] {
  const files = attempt(directory, 'read', () => readdirSync(directory));
  const names = files.filter((file) => file.endsWith('.crt')).map((file) => file.slice(0, -4));
  // Natural sort order: node-9 comes before node-10.
  const { compare } = new Intl.Collator('en', { numeric: true });
  return names.sort((a, b) => Number(b === AUTHORITY) - Number(a === AUTHORITY) || compare(a, b));
}

/** Reads a certificate and its key. @throws CommandError */
export function readPair(directory: string, name: string): CertificatePair {
  const certificate = readPem(certificatePath(directory, name));
  const path = keyPath(directory, name);
  const key = readPem(path);
  describeFile(certificatePath(directory, name), certificate);
  try {
    createPrivateKey(key);
  } catch {
    throw badFile(`${path} is not an unencrypted PEM private key`);
  }
  return { certificate, key };
}

/** Reads the CA, which may have expired, and checks its key. @throws CommandError */
export function readAuthority(directory: string): CertificatePair {
  if (!certificateExists(directory, AUTHORITY)) {
    const command = shellLine(['kvorum', 'cert', 'init', '--dir', directory]);
    const remedy = `create one with \`${command}\``;
    throw badFile(`${directory} has no CA (ca.crt and ca.key): ${remedy}`);
  }
  const pair = readPair(directory, AUTHORITY);
  const fault = findAuthorityFault(pair);
  if (fault === undefined) return pair;
  throw badFile(`${certificatePath(directory, AUTHORITY)} ${fault}`);
}

/** Warns if the CA expires soon, as will all that it signs. @throws CommandError if it has */
export function checkAuthorityExpiry(
  terminal: Terminal,
  directory: string,
  authority: CertificatePair,
  nowMs: number,
): void {
  const facts = describeCertificate(authority.certificate);
  if (daysLeft(facts, nowMs) >= CERTIFICATE_WARNING_DAYS) return;
  const path = certificatePath(directory, AUTHORITY);
  const date = new Date(facts.endsAtMs).toISOString().slice(0, 10);
  const command = shellLine(['kvorum', 'cert', 'renew', 'ca', '--dir', directory]);
  const remedy = `run \`${command}\`, and distribute the new ca.crt`;
  if (facts.endsAtMs <= nowMs) throw badFile(`${path} expired on ${date}: ${remedy}`);
  terminal.writeError(
    messageLine(`Warning: ${path} expires on ${date}, and no certificate outlasts it: ${remedy}`),
  );
}

/** Parses a PEM certificate. `path` is for the error message. @throws CommandError */
export function describeFile(path: string, certificate: string): CertificateInfo {
  try {
    return describeCertificate(certificate);
  } catch {
    throw badFile(`${path} is not a PEM certificate`);
  }
}

/** Reads a PEM file. @throws CommandError */
export function readPem(path: string): string {
  return attempt(path, 'read', () => normalizePem(readUserBytes(path)).toString());
}

/** Writes a certificate and its key. @throws CommandError */
export function writePair(directory: string, name: string, pair: CertificatePair): void {
  attempt(directory, 'created', () =>
    mkdirSync(directory, { recursive: true, mode: DIRECTORY_MODE }),
  );
  ignoreKeysInGit(directory);
  replaceFile(keyPath(directory, name), pair.key, KEY_MODE);
  writeCertificate(directory, name, pair.certificate);
}

/** Writes a certificate for an existing key. @throws CommandError */
export function writeCertificate(directory: string, name: string, certificate: string): void {
  replaceFile(certificatePath(directory, name), certificate, CERTIFICATE_MODE);
}

/** Adds the keys to the directory's .gitignore, and keeps the lines that it already has. */
function ignoreKeysInGit(directory: string): void {
  const path = join(directory, '.gitignore');
  const text = existsSync(path) ? attempt(path, 'read', () => readUserBytes(path).toString()) : '';
  const missing = KEY_PATTERNS.filter((pattern) => !text.split(/\r?\n/).includes(pattern));
  if (missing.length === 0) return;
  const start = text === '' || text.endsWith('\n') ? '' : '\n';
  const lines = [`${start}# Private keys written by kvorum cert.`, ...missing, ''];
  attempt(path, 'written', () => appendFileSync(path, lines.join('\n')));
}

function replaceFile(path: string, text: string, mode: number): void {
  const written = `${path}.new`;
  attempt(path, 'written', () => {
    // Remove a temporary file left by a crash, which would keep its old mode.
    rmSync(written, { force: true });
    writeFileSync(written, text, { mode, flag: 'wx', flush: true });
    renameSync(written, path);
  });
}

function attempt<T>(path: string, done: 'read' | 'created' | 'written', act: () => T): T {
  try {
    return act();
  } catch (cause) {
    const reason = codeTextOf(cause);
    if (cause instanceof UserFileError && reason === 'EFBIG') throw badFile(cause.message);
    throw badFile(`${path} cannot be ${done} (${reason})`);
  }
}

function badFile(text: string): CommandError {
  return new CommandError(ExitCode.BadFile, text);
}
