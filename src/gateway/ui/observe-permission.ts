/**
 * Checks permission to observe Raft activity. It reveals keys, so it requires root when
 * authentication is enabled. The local node does the check, which fails while it is down.
 */

import { ErrorCode, FrameType, type KvorumError } from '../../../include/rpc.ts';
import type { NodeClient } from '../calls/node-client.ts';
import type { Caller } from '../calls/principal.ts';

/** Timeout for the permission check. */
const REQUEST_TIMEOUT_MS = 1_000;

/** Returns undefined if the caller may observe; otherwise the denial or the check's failure. */
export function checkObservePermission(
  node: NodeClient,
  caller: Caller,
): Promise<KvorumError | undefined> {
  return node.request({ type: FrameType.Observe }, caller, REQUEST_TIMEOUT_MS).then(
    () => undefined,
    (error: KvorumError) => error,
  );
}

const DENIALS: ReadonlySet<ErrorCode> = new Set([
  ...[ErrorCode.PermissionDenied, ErrorCode.UserEmpty, ErrorCode.InvalidAuthToken],
  ...[ErrorCode.AuthOldRevision, ErrorCode.UserNotFound],
]);

/** Returns true for an authentication or authorization error. */
export function isDenial({ code }: KvorumError): boolean {
  return DENIALS.has(code);
}
