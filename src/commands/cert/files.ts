/**
 * The directory of `kvorum cert`: NAME.crt and NAME.key, `ca` among them.
 *
 * Keys are for their owner's eyes only, and so is the directory that is made for them. A file is
 * there whole or not at all; who reads while it is replaced sees the old one or the new one.
 */

import { createPrivateKey } from 'node:crypto';
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import type { CertificateFacts, CertificatePair } from '../../../include/certificates.ts';
import { describeCertificate, findAuthorityFault } from '../../tls/certificates/describe.ts';
import { CommandError, ExitCode } from '../line/errors.ts';

/** The name of the authority's files. */
export const AUTHORITY = 'ca';

/** Bits of a directory with keys, of a key, and of a certificate, which anybody may read. */
const DIRECTORY_MODE = 0o700;
const KEY_MODE = 0o600;
const CERTIFICATE_MODE = 0o644;

/** Private keys, and those that a crash left half written, as .gitignore patterns. */
const KEY_PATTERNS = ['/*.key', '/*.key.new'];

/** The file of a certificate. */
export function certificatePath(directory: string, name: string): string {
  return join(directory, `${name}.crt`);
}

/** The file of a key. */
export function keyPath(directory: string, name: string): string {
  return join(directory, `${name}.key`);
}

/** Whether a certificate or a key of that name is there. */
export function isTaken(directory: string, name: string): boolean {
  return existsSync(certificatePath(directory, name)) || existsSync(keyPath(directory, name));
}

/** The names of all certificates, the authority first. @throws CommandError */
export function listNames(directory: string): string[] {
  const files = attempt(directory, 'read', () => readdirSync(directory));
  const names = files.filter((file) => file.endsWith('.crt')).map((file) => file.slice(0, -4));
  return names.sort((a, b) => Number(b === AUTHORITY) - Number(a === AUTHORITY) || compare(a, b));
}

/** As people count: node-9 comes before node-10. */
const { compare } = new Intl.Collator('en', { numeric: true });

/** Reads a certificate and its key. @throws CommandError */
export function readPair(directory: string, name: string): CertificatePair {
  const certificate = readText(certificatePath(directory, name));
  const path = keyPath(directory, name);
  const key = readText(path);
  describeFile(certificatePath(directory, name), certificate);
  try {
    createPrivateKey(key);
  } catch {
    throw badFile(`${path} is not a private key in PEM without a password`);
  }
  return { certificate, key };
}

/** Reads the authority, which must be able to sign. @throws CommandError */
export function readAuthority(directory: string, nowMs: number): CertificatePair {
  if (!isTaken(directory, AUTHORITY)) {
    const remedy = `make one with \`kvorum cert init --dir ${directory}\``;
    throw badFile(`${directory} has no authority, ca.crt and ca.key: ${remedy}`);
  }
  const pair = readPair(directory, AUTHORITY);
  const fault = findAuthorityFault(pair, nowMs);
  if (fault === undefined) return pair;
  throw badFile(`${certificatePath(directory, AUTHORITY)} ${fault}`);
}

/** What a certificate says. @param path where it was read. @throws CommandError */
export function describeFile(path: string, certificate: string): CertificateFacts {
  try {
    return describeCertificate(certificate);
  } catch {
    throw badFile(`${path} is not a certificate in PEM`);
  }
}

/** Reads a file. @throws CommandError */
export function readText(path: string): string {
  return attempt(path, 'read', () => readFileSync(path, 'utf8'));
}

/** Writes a certificate and its key. @throws CommandError */
export function writePair(directory: string, name: string, pair: CertificatePair): void {
  attempt(directory, 'made', () => mkdirSync(directory, { recursive: true, mode: DIRECTORY_MODE }));
  ignoreKeysInGit(directory);
  replaceFile(keyPath(directory, name), pair.key, KEY_MODE);
  writeCertificate(directory, name, pair.certificate);
}

/** Writes a certificate whose key is there. @throws CommandError */
export function writeCertificate(directory: string, name: string, certificate: string): void {
  replaceFile(certificatePath(directory, name), certificate, CERTIFICATE_MODE);
}

/** Adds the keys to the directory's .gitignore, and keeps the lines that it already has. */
function ignoreKeysInGit(directory: string): void {
  const path = join(directory, '.gitignore');
  const text = existsSync(path) ? readText(path) : '';
  const missing = KEY_PATTERNS.filter((pattern) => !text.split(/\r?\n/).includes(pattern));
  if (missing.length === 0) return;
  const start = text === '' || text.endsWith('\n') ? '' : '\n';
  const lines = [`${start}# Private keys written by kvorum cert.`, ...missing, ''];
  attempt(path, 'written', () => appendFileSync(path, lines.join('\n')));
}

function replaceFile(path: string, text: string, mode: number): void {
  const written = `${path}.new`;
  attempt(path, 'written', () => {
    // One that a crash left would keep its own mode.
    rmSync(written, { force: true });
    writeFileSync(written, text, { mode, flag: 'wx', flush: true });
    renameSync(written, path);
  });
}

function attempt<T>(path: string, done: 'read' | 'made' | 'written', act: () => T): T {
  try {
    return act();
  } catch (cause) {
    const why = cause instanceof Error && 'code' in cause ? String(cause.code) : String(cause);
    throw badFile(`${path} cannot be ${done} (${why})`);
  }
}

function badFile(text: string): CommandError {
  return new CommandError(ExitCode.BadFile, text);
}
