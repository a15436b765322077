/** Cancellation of a watch or a v2 wait, by the client or by the node. */

import { FrameType, type KvorumError, REQUEST_TIMEOUT_MS, Retry } from '../../../include/rpc.ts';
import { requiresLogin } from '../routing/call.ts';
import type { Channel } from '../routing/channel.ts';
import { internalRequest } from '../routing/credentials.ts';
import type { Link } from '../routing/link.ts';

/** No-op callback for a cancellation whose acknowledgement is not needed. */
export const NO_OP = (): void => {};

/** Cancels a watch at its node, if any. `onDone` receives the node's revision, or else 0. */
export function cancelAtNode(
  router: Channel,
  link: Link | undefined,
  watchId: number,
  onDone: (revision: number) => void = NO_OP,
): void {
  if (link?.isConnected !== true) return onDone(0);
  router.start(
    internalRequest(router.credentials, { type: FrameType.WatchCancel, body: { watchId } }),
    link.endpoint,
    REQUEST_TIMEOUT_MS,
    ({ body }) => onDone(body.revision),
    () => onDone(0),
  );
}

/** Logs in again or leaves the node that cancelled a watch. Returns false if neither helps. */
export function prepareRetry(router: Channel, link: Link, error: KvorumError): boolean {
  if (requiresLogin(error.code) && router.credentials?.isGateway === false) link.logIn();
  else if (error.retry === Retry.Never) return false;
  else router.failOverFrom(link, error.message);
  return true;
}
