/**
 * Lets a stream outlive its token. As in etcd, a token must be valid only when the stream starts.
 * Later requests name the token's user, whose permissions and password the node still checks.
 */

import { CLUSTER, type Identity } from '../../../include/kvstore.ts';
import { type ForwardedPrincipal, FrameType, LoginMethod } from '../../../include/rpc.ts';
import type { Call } from './call.ts';
import type { NodeClient } from './node-client.ts';

/** Looks up the user of a call's token. It is undefined if there is no valid token. */
export function findTokenUser(
  node: NodeClient,
  call: Call<never>,
  onFound: (user: Identity | undefined) => void,
): void {
  const { principal } = call;
  if (principal === undefined || principal === CLUSTER || !('token' in principal)) {
    return onFound(undefined);
  }
  node.send(
    { type: FrameType.Login, body: { method: LoginMethod.Token, token: principal.token } },
    ({ user, authRevision }) => onFound({ user, authRevision, isVouchedFor: true }),
    () => onFound(undefined),
    call,
  );
}

/** Returns the principal for a stream's later requests. Call it before the stream's first one. */
export function lastingPrincipal(
  node: NodeClient,
  call: Call<never>,
): Promise<ForwardedPrincipal | undefined> {
  return new Promise((resolve) => {
    findTokenUser(node, call, (user) => resolve(user ?? call.principal));
  });
}
