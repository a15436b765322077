/**
 * Repeats some events in etcd's wording, for scripts that read the log of `kvorum etcd`. Container
 * images and test libraries wait for these lines without a time limit.
 */

import type { Log, LogEvent } from '../../../include/log.ts';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';

const PEER_CONNECTED = 'established TCP streaming connection with remote peer';
const READY = 'ready to serve client requests';

/** Returns a log that writes etcd's message after each event that has one. */
export function withEtcdMessages(log: Log): Log {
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
