/** Finds out what a member waits for. */

import type { Explanation } from '../../../include/node.ts';
import type { StatusReply } from '../../../include/rpc.ts';

/** Returns the wait in a member's state, if it has one. */
export function readWait({
  state,
}: StatusReply): (Explanation & { readonly kind: string }) | undefined {
  if (state?.wait === undefined) return undefined;
  return { kind: state.wait, reason: state.reason, remedy: state.remedy };
}
