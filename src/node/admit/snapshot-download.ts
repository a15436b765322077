/** Sends a snapshot to a client that has asked for a backup. */

import {
  ErrorCode,
  FrameType,
  KvorumError,
  type SnapshotSaveRequest,
} from '../../../include/rpc.ts';
import { writeSnapshotChunk, writeSnapshotSizes } from '../../rpc/codecs/snapshot.ts';
import type { Connection } from '../../rpc/connections/connection.ts';
import type { MemberLoop } from '../member/options.ts';
import type { Responder } from '../respond/responder.ts';
import type { SnapshotExports, SnapshotSink } from '../snapshots/snapshot-exports.ts';

/** Streams a snapshot as frames with the request's id, followed by the reply. */
export function serveSnapshot(
  { header, options: { log } }: MemberLoop,
  snapshots: SnapshotExports,
  connection: Connection,
  responder: Responder,
  id: number,
  { hasPreview }: SnapshotSaveRequest,
): void {
  const sink: SnapshotSink = {
    isClosed: () => responder.isGone(id),
    queuedBytes: () => connection.queuedBytes,
    sizes: (sizes) => writeSnapshotSizes(connection.writer, id, sizes),
    chunk: (chunk) => writeSnapshotChunk(connection.writer, id, chunk),
    end: (totals, revision) => {
      const body = { ...header(revision), ...totals };
      log.info('backup sent', { revision, bytes: totals.bytes });
      responder.respond(id, { type: FrameType.SnapshotSave, body });
    },
  };
  const rejectIfCancelled = (): void => {
    if (responder.isGone(id)) responder.reject(id, ErrorCode.Cancelled, undefined);
  };
  snapshots.stream(sink, hasPreview).then(rejectIfCancelled, (cause: unknown) => {
    if (!(cause instanceof KvorumError)) return connection.close();
    if (cause.code === ErrorCode.SnapshotFailed) {
      log.warn('backup failed', { reason: cause.message });
    }
    responder.reject(id, cause.code, cause.message);
  });
}
