/**
 * A logger whose level can be changed at runtime. It also keeps recent events of level info and
 * above in memory, whether or not they pass the level filter.
 */

import {
  LOG_LEVELS,
  type Log,
  type LogEvent,
  type LogLevel,
  type LogTailReport,
} from '../../../include/log.ts';
import { LogTail } from './log-tail.ts';

/** A logger whose level can be set. */
export type LevelledLog = Log & {
  readonly setLevel: (level: LogLevel) => void;
  /** The recent events. */
  readonly memory: LogTail;
  /** Returns the response to a LogTail request. */
  readonly tail: () => LogTailReport;
};

/** Creates a logger that forwards events of `level` and above to `log`. */
export function createLevelledLog(log: Log, level: LogLevel, wallMs: () => number): LevelledLog {
  const memory = new LogTail(wallMs);
  let minLevel = LOG_LEVELS.indexOf(level);
  const from = (each: LogLevel): LogEvent => {
    const rank = LOG_LEVELS.indexOf(each);
    return (event, fields) => {
      if (each !== 'debug') memory.record(each, event, fields);
      if (rank >= minLevel) log[each](event, fields);
    };
  };
  return {
    debug: from('debug'),
    info: from('info'),
    warn: from('warn'),
    error: from('error'),
    setLevel: (next) => {
      minLevel = LOG_LEVELS.indexOf(next);
    },
    memory,
    tail: () => {
      return { nowMs: Math.floor(wallMs()), level: LOG_LEVELS[minLevel]!, events: memory.events() };
    },
  };
}

/** Returns `log` if its level can be set, or else a wrapper that starts at level debug. */
export function levelled(log: Log | LevelledLog, wallMs: () => number): LevelledLog {
  return 'setLevel' in log ? log : createLevelledLog(log, 'debug', wallMs);
}
