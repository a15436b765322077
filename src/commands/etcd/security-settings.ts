/**
 * Recognizes the name of a security setting. etcd ignores a config key or an environment variable
 * that it does not know. kvorum refuses to start if the setting may be meant to protect the server,
 * or is a misspelling of the data directory or of a backup setting.
 */

import { closestMatch } from '../../base/suggestions.ts';
import { CommandError, ExitCode } from '../line/errors.ts';
import { ETCD_FLAGS } from './flags.ts';
import type { GivenFlags } from './go-flags.ts';

/** A config key or an environment variable that names no flag. */
export type UnknownSetting = {
  /** In lower case, with dashes. A nested key of the config file includes its path. */
  readonly name: string;
  /** The name that its flag would have. */
  readonly flag: string;
  readonly value: string;
  /** The setting as the user wrote it, and its location. */
  readonly where: string;
};

const SECURITY_TERMS = [
  /tls|ssl|cert|crl|cipher|secur|trust|allowed|\b(?:ca|cn)\b/,
  /whitelist|cors|auth|crypt|jwt|audit|recipient/,
];

/** Values that request no protection. */
const DISABLED = /^(?:|false|no|off)$/i;

/** Flags that etcd 3.4 removed, with their successors. Many files still set both. */
const SUPERSEDED: ReadonlyMap<string, string> = new Map([
  ['ca-file', 'trusted-ca-file'],
  ['peer-ca-file', 'peer-trusted-ca-file'],
]);

/** The flags without which a member starts empty, or makes no backups. */
const DATA_FLAGS = /^(?:data-dir$|backup-)/;

/**
 * Returns true if a name contains a security term, or is a misspelling of a flag that does.
 *
 * @param name in lower case, with dashes; a nested key of the config file includes its path
 */
export function isSecuritySetting(name: string): boolean {
  return [name, closestMatch(name, ETCD_FLAGS.keys()) ?? ''].some((each) =>
    SECURITY_TERMS.some((terms) => terms.test(each)),
  );
}

/** Returns true if a security setting has a value that turns it on. */
export function requestsProtection(name: string, value: string): boolean {
  return !DISABLED.test(value) && isSecuritySetting(name);
}

/** Checks that ignoring a setting drops no protection and no data. @throws CommandError */
export function checkUnknownSetting(setting: UnknownSetting, given: GivenFlags): void {
  const { name, flag, value, where } = setting;
  const remedy = "correct or remove it (see 'kvorum etcd --help')";
  const hasSuccessor = given.has(SUPERSEDED.get(flag) ?? '');
  if (requestsProtection(name, value) && !hasSuccessor) {
    const text = `unknown security setting ${where}: kvorum cannot enforce it; ${remedy}`;
    throw new CommandError(ExitCode.Error, text);
  }
  const meant = closestMatch(flag, ETCD_FLAGS.keys()) ?? '';
  // A unit often passes a variable of its own to the flag, as in `--data-dir $ETCD_DATADIR`.
  if (value === '' || !DATA_FLAGS.test(meant) || given.has(meant)) return;
  throw new CommandError(
    ExitCode.Error,
    `unknown setting ${where}: it resembles ${meant}; ${remedy}`,
  );
}
