/** Tells what the node at the other end of a connection supports. */

import { type FrameType, supports } from '../../../include/rpc.ts';
import type { Connection } from '../../rpc/connections/connection.ts';

/** Returns true if the node at the other end supports a frame type. */
export function supportsFrame({ hello }: Connection, type: FrameType): boolean {
  return supports(hello?.version ?? 0, type);
}
