/**
 * Refuses to start from a log whose term is too close to the maximum for further elections.
 * Elections alone never get there, but a non-member that connected to an older release may have
 * caused it.
 */

import { FaultKind, NodeFault, TERM_USABLE_MAX, type Term } from '../../../include/node.ts';
import type { Recovered } from '../wal/recover.ts';

/** Returns the term of the last entry in a log. */
export function lastTermOf({ entries, snapshot }: Recovered): Term {
  return entries.at(-1)?.term ?? snapshot.term;
}

/** @throws NodeFault TermExhausted */
export function checkTermUsable(recovered: Recovered, path: string): void {
  const term = Math.max(recovered.hardState.term, lastTermOf(recovered));
  if (term <= TERM_USABLE_MAX) return;
  const what = `term ${term} is near the largest, no election can go on from there`;
  const alone = 'start the survivor with the longest log with --force-new-cluster';
  const remedy = `if the others run, remove this member and add it anew; if not, ${alone}`;
  throw new NodeFault(FaultKind.TermExhausted, what, { path, remedy });
}
