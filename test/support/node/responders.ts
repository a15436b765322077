/** Responders for tests that call a member's handlers without a connection. */

import type { ErrorCode } from '../../../include/rpc.ts';
import type { LongReads } from '../../../src/node/read/long-reads.ts';
import { NO_FLOW_CONTROL, type Responder } from '../../../src/node/respond/responder.ts';

/** Ignores every outcome. */
export const SILENT_RESPONDER: Responder = {
  ...NO_FLOW_CONTROL,
  respond: () => {},
  reject: () => {},
  redirect: () => {},
};

/** Begins a read for a client that always has room for its response. */
export function addRead(
  reads: LongReads,
  begin: () => object | ErrorCode,
  end: (result: object | ErrorCode) => void,
): void {
  reads.add<object>(NO_FLOW_CONTROL, 1, begin, end);
}
