/** Parses the logging flags of `kvorum etcd`: level, output, format and rotation. */

import { LOG_LEVELS, type LogLevel } from '../../../include/log.ts';
import { parseBoolean } from '../line/flag-values.ts';
import type { LogRotation } from '../../server/log/log-file.ts';
import type { GivenFlags } from './go-flags.ts';
import { optionOf } from './options.ts';
import { invalidFlagsError } from './urls.ts';

/** etcd log levels that kvorum does not have. They map to `error`. */
const FATAL_LEVELS = ['panic', 'fatal', 'dpanic'];

const BYTES_PER_MB = 1024 * 1024;

/** Logging settings from etcd's flags. */
export type EtcdLogPlan = {
  readonly logLevel: LogLevel;
  /** `stderr`, `stdout` or a file. */
  readonly logOutput: string;
  /** Undefined selects human-readable lines on a TTY and JSON otherwise. */
  readonly logFormat: 'json' | 'console' | undefined;
  readonly logRotation: LogRotation | undefined;
};

/** Reads the logging flags. @throws CommandError */
export function readEtcdLog(given: GivenFlags): EtcdLogPlan {
  const logOutput = readOutput(optionOf(given, 'log-outputs'));
  return {
    logLevel: readLevel(optionOf(given, 'log-level')),
    logOutput,
    logFormat: readFormat(given.get('log-format')),
    logRotation: readRotation(given, logOutput),
  };
}

function readLevel(text: string): LogLevel {
  if (FATAL_LEVELS.includes(text)) return 'error';
  const level = LOG_LEVELS.find((each) => each === text);
  if (level !== undefined) return level;
  const levels = [...LOG_LEVELS, ...FATAL_LEVELS].join(', ');
  throw invalidFlagsError(`--log-level "${text}": expected one of ${levels}`);
}

function readOutput(text: string): string {
  const [first = 'default', second] = text.split(',');
  if (second !== undefined) throw invalidFlagsError(`--log-outputs "${text}": give one output`);
  return first === 'default' || first === '' ? 'stderr' : first;
}

function readFormat(text: string | undefined): EtcdLogPlan['logFormat'] {
  if (text === undefined || text === 'json' || text === 'console') return text;
  throw invalidFlagsError(`--log-format "${text}": expected json or console`);
}

/**
 * Reads etcd's log rotation JSON. `maxsize` is in MB, and 0 means 100. `maxage` is in days. A
 * `maxage` or `maxbackups` of 0 means no limit.
 */
function readRotation(given: GivenFlags, output: string): LogRotation | undefined {
  if (!parseBoolean(optionOf(given, 'enable-log-rotation'))) return undefined;
  if (output === 'stderr' || output === 'stdout') {
    throw invalidFlagsError('--enable-log-rotation requires --log-outputs to be a file');
  }
  const text = optionOf(given, 'log-rotation-config-json');
  const { maxsize = 100, maxage = 0, maxbackups = 0 } = parseRotation(text);
  const counts = [maxsize, maxage, maxbackups];
  if (counts.every((count) => Number.isSafeInteger(count) && Number(count) >= 0)) {
    const bytesMax = (Number(maxsize) || 100) * BYTES_PER_MB;
    return { bytesMax, daysMax: Number(maxage), filesMax: Number(maxbackups) };
  }
  throw invalidFlagsError(`--log-rotation-config-json ${text}: expected whole numbers`);
}

function parseRotation(text: string): Readonly<Record<string, unknown>> {
  try {
    const parsed: unknown = JSON.parse(text);
    if (typeof parsed === 'object' && parsed !== null) return { ...parsed };
  } catch {
    // Reported below.
  }
  const example = '{"maxsize": 100, "maxage": 0, "maxbackups": 0}';
  throw invalidFlagsError(`--log-rotation-config-json ${text} is no JSON: expected ${example}`);
}
