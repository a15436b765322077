/** Audit log flags. They are a kvorum extension that `kvorum etcd` also accepts. */

import { basename, dirname, join } from 'node:path';
import {
  AUDIT_FILE_BYTES,
  AUDIT_FILES,
  AUDIT_LEVELS,
  type AuditSettings,
  type NodeId,
} from '../../../include/node.ts';
import { CommandError, ExitCode } from '../line/errors.ts';
import type { Flags } from '../line/settings.ts';

/** Minimum file size limit, enough for a few lines. */
const FILE_BYTES_MIN = 10_000;

/** The audit log flags. */
export const AUDIT_FLAGS = {
  'audit-log': {
    type: 'string',
    requiresArg: true,
    describe: 'a file that gets a line for each request that is refused or changes something',
  },
  'audit-log-level': {
    type: 'string',
    requiresArg: true,
    describe: 'refusals, writes (those too), or reads (all)',
    defaultDescription: 'writes',
  },
  'audit-log-size': {
    type: 'string',
    requiresArg: true,
    describe: 'bytes from which on the file is put aside',
    defaultDescription: String(AUDIT_FILE_BYTES),
  },
  'audit-log-files': {
    type: 'string',
    requiresArg: true,
    describe: 'how many of those are kept',
    defaultDescription: String(AUDIT_FILES),
  },
} as const satisfies Flags;

/** Reads the audit log flags. Returns undefined if the log is off. @throws CommandError */
export function readAudit(
  flag: (name: keyof typeof AUDIT_FLAGS) => string | undefined,
): AuditSettings | undefined {
  const path = flag('audit-log');
  const given = flag('audit-log-level') ?? 'writes';
  const level = AUDIT_LEVELS.find((each) => each === given);
  if (level === undefined) {
    throw flagError(`--audit-log-level "${given}": expected one of ${AUDIT_LEVELS.join(', ')}`);
  }
  const fileBytesMax = readCount(flag, 'audit-log-size', AUDIT_FILE_BYTES, FILE_BYTES_MIN);
  const filesMax = readCount(flag, 'audit-log-files', AUDIT_FILES, 1);
  return path === undefined ? undefined : { path, level, fileBytesMax, filesMax };
}

/** Returns audit settings with a per-node file name, for several nodes in one process. */
export function auditOfNode(settings: AuditSettings, id: NodeId): AuditSettings {
  const { path } = settings;
  return { ...settings, path: join(dirname(path), `node-${id}-${basename(path)}`) };
}

function readCount(
  flag: (name: keyof typeof AUDIT_FLAGS) => string | undefined,
  name: keyof typeof AUDIT_FLAGS,
  initial: number,
  least: number,
): number {
  const text = flag(name);
  if (text === undefined) return initial;
  if (/^\d{1,15}$/.test(text) && Number(text) >= least) return Number(text);
  throw flagError(`--${name} "${text}": expected a whole number from ${least}`);
}

function flagError(text: string): CommandError {
  return new CommandError(ExitCode.Error, text);
}
