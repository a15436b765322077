/**
 * Server logging: human-readable lines, or one JSON object per line.
 *
 * Lines are written synchronously on the logging thread, so a crashing node's last lines are kept.
 */

import pino, { type DestinationStream } from 'pino';
import type { Log, LogEvent, LogLevel } from '../../../include/log.ts';
import type { NodeId } from '../../../include/node.ts';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import type { LogConfig, LogStyle } from '../../../include/server.ts';
import { printableLines } from '../../base/printable.ts';
import { createLevelledLog, type LevelledLog } from '../../node/member/levelled-log.ts';
import { LogFile } from './log-file.ts';
import { createLineFormat } from './log-lines.ts';
import { LogStream } from './log-stream.ts';

// Repeats some events in etcd's wording, for scripts that read the log of `kvorum etcd`. Container
// images and test libraries wait for these lines without a time limit.

const PEER_CONNECTED = 'established TCP streaming connection with remote peer';
const READY = 'ready to serve client requests';

/** Returns a log that writes etcd's message after each event that has one. */
function withEtcdMessages(log: Log): Log {
  /** The events that must still occur before the member is ready. */
  const awaited = new Set(['gateway started', 'member published']);
  const info: LogEvent = (event, fields) => {
    log.info(event, fields);
    if (event === 'peer online') log.info(PEER_CONNECTED, { peer: fields?.peer });
    if (awaited.delete(event) && awaited.size === 0) log.info(READY);
  };
  const error: LogEvent = (event, fields) => {
    log.error(event, fields);
    if (event === 'node stopped for good')
      log.error(new KvorumError(ErrorCode.MemberRemoved).message);
  };
  return { debug: log.debug, info, warn: log.warn, error };
}

/** A server's open log. */
export type ServerLog = {
  readonly log: LevelledLog;
  /** Reopens the log file after external rotation. Does nothing if the log is not a file. */
  readonly reopen: () => void;
};

/** Opens the log that a server's configuration describes. @throws ServerError */
export function openServerLog(nodeId: NodeId, config: LogConfig): ServerLog {
  const { level, style, output, moreOutputs = [] } = config;
  const streams = [output, ...moreOutputs].map((each): DestinationStream => {
    if (typeof each === 'object') return new LogFile(each.path, each.rotation);
    return new LogStream(each === 'stderr' ? 2 : 1, (droppedLines) =>
      log.warn('log lines dropped', { droppedLines }),
    );
  });
  const write = (line: string): void => {
    for (const stream of streams) stream.write(line);
  };
  const log = createServerLog(nodeId, level, style, { write }, config.hasEtcdMessages);
  const reopen = (): void => {
    for (const stream of streams) if (stream instanceof LogFile) stream.reopen(log);
  };
  return { log, reopen };
}

/** Creates the log of one node. */
export function createServerLog(
  nodeId: NodeId,
  level: LogLevel,
  style: LogStyle,
  stream: DestinationStream,
  hasEtcdMessages = false,
): LevelledLog {
  const log = style === 'json' ? jsonLog(nodeId, stream) : lineLog(nodeId, style, stream);
  return createLevelledLog(hasEtcdMessages ? withEtcdMessages(log) : log, level, Date.now);
}

function jsonLog(nodeId: NodeId, stream: DestinationStream): Log {
  const options = {
    level: 'debug',
    base: { node: nodeId },
    messageKey: 'event',
    timestamp: pino.stdTimeFunctions.isoTime,
    formatters: { level: (label: string) => ({ level: label }) },
  };
  // JSON allows C1 and bidirectional controls in strings, and logs are often read on a terminal.
  const logger = pino(options, { write: (line) => stream.write(printableLines(line)) });
  return {
    debug: (event, fields) => logger.debug(fields ?? {}, event),
    info: (event, fields) => logger.info(fields ?? {}, event),
    warn: (event, fields) => logger.warn(fields ?? {}, event),
    error: (event, fields) => logger.error(fields ?? {}, event),
  };
}

function lineLog(nodeId: NodeId, style: 'plain' | 'coloured', stream: DestinationStream): Log {
  const format = createLineFormat(nodeId, style);
  const at =
    (level: LogLevel): LogEvent =>
    (event, fields = {}) =>
      stream.write(format(level, event, fields, new Date()));
  return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') };
}
