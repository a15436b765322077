/** Builds the reply to a write from its apply result. */

import type { WriteResult } from '../../../include/kvstore.ts';
import { type Command, FrameType, type Reply, type ReplyHeader } from '../../../include/rpc.ts';

/**
 * Returns the reply to a write.
 *
 * @param head carries the result's revision
 * @returns undefined if the result does not match the command's type, which happens when a session
 *   reuses a sequence number for a different kind of write
 */
export function writeReply(
  head: ReplyHeader,
  command: Command,
  result: WriteResult,
): Reply | undefined {
  const { clusterId, nodeId, revision, term } = head;
  const { type } = command;
  switch (type) {
    case FrameType.Put: {
      if (!('prevKv' in result)) return undefined;
      return { type, body: { clusterId, nodeId, revision, term, prevKv: result.prevKv } };
    }
    case FrameType.DeleteRange: {
      if (!('deleted' in result)) return undefined;
      const { deleted, prevKvs } = result;
      return { type, body: { ...head, deleted, prevKvs } };
    }
    case FrameType.Txn: {
      if (!('succeeded' in result)) return undefined;
      const { succeeded, results } = result;
      return { type, body: { clusterId, nodeId, revision, term, succeeded, results } };
    }
    case FrameType.LeaseGrant: {
      if (!('ttlSeconds' in result && 'id' in result)) return undefined;
      return { type, body: { ...head, id: result.id, ttlSeconds: result.ttlSeconds } };
    }
    case FrameType.SessionOpen: {
      if (!('session' in result && 'ttlSeconds' in result)) return undefined;
      const { session, ttlSeconds } = result;
      return { type, body: { ...head, session, ttlSeconds } };
    }
    case FrameType.SessionEnd: {
      if (!('ended' in result)) return undefined;
      return { type, body: { ...head, session: result.session, ended: result.ended } };
    }
    case FrameType.AlarmSet: {
      if (!('alarms' in result)) return undefined;
      return { type, body: { ...head, alarms: result.alarms } };
    }
    case FrameType.Downgrade: {
      if (!('clusterVersion' in result)) return undefined;
      return { type, body: { ...head, clusterVersion: result.clusterVersion } };
    }
    case FrameType.V2Write: {
      if (!('v2' in result)) return undefined;
      const { index, logIndex, refusal, events } = result.v2;
      return {
        type,
        body: { clusterId, nodeId, revision, term, index, logIndex, refusal, events },
      };
    }
    case FrameType.Compact:
    case FrameType.Auth:
    case FrameType.QuotaChange:
    case FrameType.LeaseRevoke:
      return { type, body: head };
  }
}
