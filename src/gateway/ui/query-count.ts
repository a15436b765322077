/** Reads a count that a user typed into the web UI. */

import { GrpcCode } from '../../../include/gateway.ts';
import { COUNT_FORM, parseCount } from '../../base/quantities.ts';
import { RpcError } from '../calls/call.ts';

/** Parses the query parameter `name`. @throws RpcError if the text is not a count */
export function readCount(name: string, text: string): number {
  const count = parseCount(text.trim());
  if (count !== undefined) return count;
  const reason = `${name} ${JSON.stringify(text)}: expected ${COUNT_FORM}`;
  throw new RpcError(GrpcCode.InvalidArgument, reason);
}
