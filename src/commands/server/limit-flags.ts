/**
 * Flags for a node's limits and timeouts. `kvorum serve` and `kvorum etcd` share them, under etcd's
 * names.
 */

import {
  LIMITS,
  type Limits,
  REQUEST_BYTES_CEILING,
  TXN_OPS_CEILING,
} from '../../../include/limits.ts';
import { PING_INTERVAL_MS } from '../../../include/rpc.ts';
import { parseGoDuration } from '../../base/go-duration.ts';
import { CommandError, ExitCode } from '../line/errors.ts';
import type { Flags } from '../line/settings.ts';

/** Minimum peer timeout: two ping intervals, which tolerates one late ping. */
const PEER_MS_MIN = 2 * PING_INTERVAL_MS;

/** Rejects a number that was meant as megabytes. */
const MEMORY_LIMIT_BYTES_MIN = 64 * 1024 * 1024;

/** A flag's target limit, type, valid range and help text. */
type LimitFlag = {
  readonly limit: keyof Limits;
  readonly kind: 'integer' | 'duration';
  readonly least: number;
  readonly most: number;
  /** The default value, as text. */
  readonly initial: string;
  readonly text: string;
};

const UNBOUNDED = Number.MAX_SAFE_INTEGER;

/** The limit flags by name. */
export const LIMIT_FLAGS: Readonly<Record<string, LimitFlag>> = {
  'max-request-bytes': {
    ...{ limit: 'requestBytesMax', kind: 'integer', least: 1, most: REQUEST_BYTES_CEILING },
    initial: String(LIMITS.requestBytesMax),
    text: 'most bytes of a write; for all members alike, at most 10 MiB',
  },
  'max-txn-ops': {
    ...{ limit: 'txnOpsMax', kind: 'integer', least: 1, most: TXN_OPS_CEILING },
    initial: String(LIMITS.txnOpsMax),
    text: `most operations of a transaction; for all members alike, at most ${TXN_OPS_CEILING}`,
  },
  'memory-limit-bytes': {
    ...{ limit: 'memoryBytes', kind: 'integer', least: MEMORY_LIMIT_BYTES_MIN, most: UNBOUNDED },
    initial: '',
    text: 'Memory that response and buffer limits are sized from (default: cgroup limit or RAM)',
  },
  'max-learners': {
    ...{ limit: 'learnersMax', kind: 'integer', least: 1, most: UNBOUNDED },
    initial: String(LIMITS.learnersMax),
    text: 'most members that are to stay learners',
  },
  'max-concurrent-streams': {
    ...{ limit: 'streamsMax', kind: 'integer', least: 1, most: 2 ** 32 - 1 },
    initial: String(LIMITS.streamsMax),
    text: 'most requests under way on one connection of gRPC',
  },
  'grpc-keepalive-min-time': {
    ...{ limit: 'pingMinMs', kind: 'duration', least: 0, most: UNBOUNDED },
    initial: '5s',
    text: 'clients of gRPC that ping more often are cut',
  },
  'grpc-keepalive-interval': {
    ...{ limit: 'pingAfterMs', kind: 'duration', least: 0, most: UNBOUNDED },
    initial: '2h',
    text: 'after so much silence clients of gRPC are pinged; 0: never',
  },
  'grpc-keepalive-timeout': {
    ...{ limit: 'pingTimeoutMs', kind: 'duration', least: 0, most: UNBOUNDED },
    initial: '20s',
    text: 'and cut when they do not answer for so long; 0: never',
  },
  'warning-apply-duration': {
    ...{ limit: 'slowApplyMs', kind: 'duration', least: 0, most: UNBOUNDED },
    initial: '100ms',
    text: 'from when on an entry of the log counts as slow to apply',
  },
  'raft-read-timeout': {
    ...{ limit: 'peerReadMs', kind: 'duration', least: PEER_MS_MIN, most: UNBOUNDED },
    initial: '2s',
    text: 'how long a member may be silent until its connection is cut',
  },
  'raft-write-timeout': {
    ...{ limit: 'peerWriteMs', kind: 'duration', least: PEER_MS_MIN, most: UNBOUNDED },
    initial: '',
    text: 'how long a member may read nothing of what it is sent; left out: as long as it speaks',
  },
};

/** LIMIT_FLAGS as yargs options, for `kvorum serve`. */
export const LIMIT_SERVER_FLAGS: Flags = Object.fromEntries(
  Object.entries(LIMIT_FLAGS).map(([name, { text, initial }]) => [
    name,
    {
      type: 'string',
      requiresArg: true,
      describe: text,
      ...(initial === '' ? {} : { defaultDescription: initial }),
    },
  ]),
);

/**
 * Reads the limit flags.
 *
 * @param flag returns a flag's value; undefined or empty if it is not set
 * @throws CommandError
 */
export function readLimits(flag: (name: string) => string | undefined): Limits {
  const given = Object.entries(LIMIT_FLAGS).flatMap(([name, known]) => {
    const text = flag(name) ?? '';
    return text === '' || text === known.initial ? [] : [[known.limit, read(name, text)] as const];
  });
  return given.length === 0 ? LIMITS : { ...LIMITS, ...Object.fromEntries(given) };
}

function read(name: string, text: string): number {
  const { kind, least, most } = LIMIT_FLAGS[name]!;
  const value = kind === 'integer' ? integerOf(text) : durationOf(text);
  const unit = kind === 'integer' ? '' : ' ms';
  const end = most === UNBOUNDED ? '' : ` to ${most}`;
  if (value !== undefined && value >= least && value <= most) return value;
  const what = kind === 'integer' ? 'a whole number' : 'a time such as 5s,';
  const expected = `expected ${what} from ${least}${unit}${end}`;
  throw new CommandError(ExitCode.Error, `--${name} "${text}": ${expected}`);
}

function integerOf(text: string): number | undefined {
  return /^\d{1,15}$/.test(text) ? Number(text) : undefined;
}

function durationOf(text: string): number | undefined {
  try {
    return parseGoDuration(text);
  } catch {
    return undefined;
  }
}
