/**
 * Codecs for cluster version changes and downgrades.
 * Byte tables: docs/internals/protocol.md#requests, #replies, #log-entries.
 */

import type { DowngradeAction, DowngradeRequest } from '../../../include/kvstore.ts';
import type { ClusterVersionRequest, DowngradeReply, ReplyHeader } from '../../../include/rpc.ts';
import type { BodyReader } from '../frames/body-reader.ts';
import type { FrameWriter } from '../frames/writer.ts';

/** The highest DowngradeAction value. */
const ACTION_MAX = 2;

/** Encodes the data of a ClusterVersion entry after its type. */
export function putClusterVersion(writer: FrameWriter, { version }: ClusterVersionRequest): void {
  writer.u16(version);
}

/** Reads the data of a ClusterVersion entry after its type. @throws KvorumError FrameMalformed */
export function readClusterVersion(body: BodyReader): ClusterVersionRequest {
  return { version: body.u16('version') };
}

/** Encodes the body of a DOWNGRADE. */
export function putDowngradeRequest(writer: FrameWriter, request: DowngradeRequest): void {
  writer.u8(request.action);
  writer.u16(request.version);
}

/** Reads the body of a DOWNGRADE. @throws KvorumError FrameMalformed */
export function readDowngradeRequest(body: BodyReader): DowngradeRequest {
  const action = body.choice('action', ACTION_MAX) as DowngradeAction;
  return { action, version: body.u16('version') };
}

/** Encodes the reply to a DOWNGRADE after its header. */
export function putDowngradeReply(writer: FrameWriter, { clusterVersion }: DowngradeReply): void {
  writer.u16(clusterVersion);
}

/** Reads the reply to a DOWNGRADE after its header. @throws KvorumError FrameMalformed */
export function readDowngradeReply(body: BodyReader, header: ReplyHeader): DowngradeReply {
  return { ...header, clusterVersion: body.u16('cluster version') };
}
