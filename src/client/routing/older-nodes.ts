/** Adapts requests to the protocol version of the node that receives them. */

import {
  ErrorCode,
  FrameType,
  KvorumError,
  type Request,
  sinceVersion,
} from '../../../include/rpc.ts';
import type { Connection } from '../../rpc/connections/connection.ts';

/**
 * Returns the request in the form that the node at the other end understands. A node from before
 * authentication is not told on whose behalf a request is made.
 *
 * @throws KvorumError ClusterTooOld if the node does not have this request. Sent anyway, it would
 *   fail with an error about frame types.
 */
export function adaptRequest(connection: Connection, request: Request): Request {
  const own = request.type === FrameType.As ? request.request : request;
  const { type } = own.type === FrameType.Once ? own.command : own;
  if (!knows(connection, type)) throw new KvorumError(ErrorCode.ClusterTooOld);
  return knows(connection, FrameType.As) ? request : own;
}

/** Returns whether the node at the other end has a frame type. */
export function knows({ hello }: Connection, type: FrameType): boolean {
  return (hello?.version ?? 0) >= sinceVersion(type);
}
