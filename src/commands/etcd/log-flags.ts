/** Parses the logging flags of `kvorum etcd`: level, output, format and rotation. */

import { LOG_LEVELS, type LogLevel } from '../../../include/log.ts';
import type { LogConfig, LogOutput, LogRotation } from '../../../include/server.ts';
import { tryParseJson } from '../../base/objects.ts';
import { parseBoolean } from '../line/flag-values.ts';
import { logStyleOf, type Terminal } from '../terminal/terminal.ts';
import type { GivenFlags } from './go-flags.ts';
import { optionOf } from './options.ts';
import { invalidFlagsError } from './urls.ts';

/** etcd log levels that kvorum does not have. They map to `error`. */
const FATAL_LEVELS = ['panic', 'fatal', 'dpanic'];

/** Names for stderr. Under systemd, the journal receives what a service writes there. */
const STDERR_NAMES = ['', 'default', 'systemd/journal', '/dev/stderr'];

/** The fields of etcd's log rotation JSON that kvorum applies. */
const ROTATION_FIELDS = ['maxsize', 'maxage', 'maxbackups'];

const BYTES_PER_MB = 1024 * 1024;

/**
 * Reads the logging flags. As in etcd, the default format is JSON on a TTY too.
 *
 * @throws CommandError
 */
export function readEtcdLog(given: GivenFlags, terminal: Terminal): LogConfig {
  const names = readOutputs(given.get('log-output') || optionOf(given, 'log-outputs'));
  const rotation = readRotation(given, names.filter((name) => !isStream(name)).length);
  const [output = 'stderr', ...moreOutputs] = names.map(
    (name): LogOutput => (isStream(name) ? name : { path: name, rotation }),
  );
  const level = readLevel(optionOf(given, 'log-level'));
  const format = readFormat(given.get('log-format'));
  if (typeof output === 'object' || moreOutputs.length > 0) {
    return { level, style: format === 'console' ? 'plain' : 'json', output, moreOutputs };
  }
  if (format !== 'console') return { level, style: 'json', output };
  const style = logStyleOf(output === 'stdout' ? terminal.output : terminal.errorOutput, terminal);
  return { level, style: style === 'json' ? 'plain' : style, output };
}

/** Returns a warning for each field of the log rotation that is set but has no effect. */
export function rotationWarnings(given: GivenFlags): string[] {
  if (!parseBoolean(optionOf(given, 'enable-log-rotation'))) return [];
  const reason = `kvorum applies only ${ROTATION_FIELDS.join(', ')}`;
  return Object.entries(parseRotation(optionOf(given, 'log-rotation-config-json')))
    .filter(([name, value]) => !ROTATION_FIELDS.includes(name) && Boolean(value))
    .map(([name]) => `${name} in --log-rotation-config-json is ignored: ${reason}`);
}

function readLevel(text: string): LogLevel {
  const name = text.toLowerCase().replace('warning', 'warn');
  if (FATAL_LEVELS.includes(name)) return 'error';
  const level = LOG_LEVELS.find((each) => each === name);
  if (level !== undefined) return level;
  const levels = [...LOG_LEVELS, ...FATAL_LEVELS].join(', ');
  throw invalidFlagsError(`--log-level "${text}": expected one of ${levels}`);
}

/** Returns the distinct outputs, each `stderr`, `stdout` or a path. */
function readOutputs(text: string): string[] {
  const names = text.split(',').map((name) => {
    if (STDERR_NAMES.includes(name)) return 'stderr';
    return name === '/dev/stdout' ? 'stdout' : name;
  });
  return [...new Set(names)];
}

function isStream(name: string): name is 'stderr' | 'stdout' {
  return name === 'stderr' || name === 'stdout';
}

function readFormat(text: string | undefined): 'json' | 'console' | undefined {
  if (text === undefined || text === 'json' || text === 'console') return text;
  throw invalidFlagsError(`--log-format "${text}": expected json or console`);
}

/**
 * Reads etcd's log rotation JSON. `maxsize` is in MB, and 0 means 100. `maxage` is in days. A
 * `maxage` or `maxbackups` of 0 means no limit.
 */
function readRotation(given: GivenFlags, fileCount: number): LogRotation | undefined {
  if (!parseBoolean(optionOf(given, 'enable-log-rotation'))) return undefined;
  if (fileCount !== 1) {
    throw invalidFlagsError(
      '--enable-log-rotation requires --log-outputs to have exactly one file',
    );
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
  const parsed = tryParseJson(text);
  if (typeof parsed === 'object' && parsed !== null) {
    const fields = Object.entries(parsed).map(([name, value]) => [name.toLowerCase(), value]);
    return Object.fromEntries(fields);
  }
  const example = '{"maxsize": 100, "maxage": 0, "maxbackups": 0}';
  throw invalidFlagsError(
    `--log-rotation-config-json ${text} is not valid JSON: expected ${example}`,
  );
}
