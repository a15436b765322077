/** The client of kvorum's commands. Programs may implement OperatorClient, so that cannot grow. */

import type { CallOptions, OperatorClient } from '../../include/client.ts';
import type { CopyRequest } from '../../include/kvstore.ts';
import type { CopyReply } from '../../include/rpc.ts';

/** An OperatorClient with the requests that later releases have added. */
export type CommandClient = OperatorClient & {
  /** Sends a request of `kvorum migrate` to a copy. */
  readonly copy: (request: CopyRequest, options?: CallOptions) => Promise<CopyReply>;
};
