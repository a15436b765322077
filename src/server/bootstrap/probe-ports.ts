/** Handshakes with other servers' peer ports, which need no login and no quorum. */

import { NO_NODE, type NodeId } from '../../../include/node.ts';
import { type Hello, type KvorumError, PROTOCOL_VERSION } from '../../../include/rpc.ts';
import type { MemberAddress } from '../../node/node.ts';
import { type DialOptions, dial } from '../../rpc/connections/dial.ts';
import { clientSideLimits } from '../../rpc/connections/limits.ts';
import { FlushQueue } from '../../rpc/frames/flush-queue.ts';

/** Returns for each port the ID of the node that accepted the handshake, or else the error. */
export function probePorts(
  ports: readonly MemberAddress[],
  caller: Pick<Hello, 'role' | 'clusterId'>,
  options: Pick<DialOptions, 'clock' | 'timeoutMs' | 'openStream'>,
): Promise<(NodeId | KvorumError)[]> {
  const hello = { ...caller, version: PROTOCOL_VERSION, nodeId: NO_NODE, targetId: NO_NODE };
  const flushQueue = new FlushQueue(options.clock);
  const probe = ({ address, port }: MemberAddress): Promise<NodeId | KvorumError> =>
    new Promise((resolve) => {
      dial(
        { ...options, hello, flushQueue, limits: clientSideLimits(), address, port },
        {
          onReady: (connection) => {
            resolve(connection.hello!.nodeId);
            connection.close();
          },
          onFailed: (_, error) => resolve(error),
        },
      );
    });
  return Promise.all(ports.map(probe));
}
