/** Adapts requests to the protocol version of the node that receives them. */

import {
  ErrorCode,
  FrameType,
  KvorumError,
  type MemberChangeRequest,
  type OwnRequest,
  type Request,
  supports,
} from '../../../include/rpc.ts';
import { omitUrls } from '../../base/member-urls.ts';
import { hasPlacement } from '../../base/placement.ts';
import type { Connection } from '../../rpc/connections/connection.ts';

/**
 * Returns the request in the form that the node at the other end understands. For a node whose
 * release predates authentication, the on-behalf-of principal is removed.
 *
 * @throws KvorumError ClusterTooOld if the node does not support this request. Sent anyway, it
 *   would fail with an error about frame types.
 */
export function adaptRequest(connection: Connection, request: Request): Request {
  if (
    request.type === FrameType.As &&
    request.connectionId !== undefined &&
    !supportsFrame(connection, FrameType.ClientNotice)
  ) {
    const { connectionId: _, ...older } = request;
    return adaptRequest(connection, older);
  }
  const own = request.type === FrameType.As ? request.request : request;
  const { type } = own.type === FrameType.Once ? own.command : own;
  if (!supportsFrame(connection, type)) throw new KvorumError(ErrorCode.ClusterTooOld);
  const version = connection.hello?.version ?? 0;
  const isPlaced = own.type === FrameType.MemberChange && own.body.steps.some(hasPlacement);
  if (isPlaced && !supports(version, 'placement')) throw new KvorumError(ErrorCode.ClusterTooOld);
  const adapted = withKnownFields(own, version);
  if (request.type !== FrameType.As || !supportsFrame(connection, FrameType.As)) return adapted;
  return adapted === own ? request : ({ ...request, request: adapted } as Request);
}

function withKnownFields(own: OwnRequest, version: number): OwnRequest {
  if (own.type === FrameType.MemberChange && !supports(version, 'member-urls')) {
    return { type: own.type, body: withAddressesOnly(own.body) };
  }
  if (own.type === FrameType.WatchCreate && !supports(version, 'resumed-watch')) {
    return { type: own.type, body: { ...own.body, isResumed: false } };
  }
  return own;
}

/** @throws KvorumError ClusterTooOld if a peer URL other than the first would be lost */
function withAddressesOnly({ steps, force }: MemberChangeRequest): MemberChangeRequest {
  if (steps.some(({ peerUrls = [] }) => peerUrls.length > 1)) {
    throw new KvorumError(ErrorCode.ClusterTooOld);
  }
  return { steps: steps.map(omitUrls), force };
}

/** Returns true if the node at the other end supports a frame type. */
export function supportsFrame({ hello }: Connection, type: FrameType): boolean {
  return supports(hello?.version ?? 0, type);
}
