/** Checks for root permission where no request to the node would enforce it. */

import { AuthQueryKind, ROOT } from '../../../include/kvstore.ts';
import { ErrorCode, FrameType } from '../../../include/rpc.ts';
import { ignoreCode } from '../../base/errors.ts';
import type { NodeClient } from '../calls/node-client.ts';
import type { Caller } from '../calls/principal.ts';

/**
 * Rejects unless the caller has root permission or authentication is disabled. It looks up the user
 * root, which is a root-only query. That user always exists when authentication is enabled.
 */
export async function checkRoot(node: NodeClient, caller: Caller): Promise<void> {
  const body = { question: AuthQueryKind.UserGet, name: ROOT };
  const question = { type: FrameType.AuthQuery, body } as const;
  await node
    .requestLocal(question, node.timeoutMs, caller)
    .catch(ignoreCode(ErrorCode.UserNotFound));
}
