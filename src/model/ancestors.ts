/** The list of histories from which a cluster was forced or restored (include/standing.ts). */

import { ANCESTORS_MAX, type Ancestor } from '../../include/node.ts';

/**
 * Returns the ancestors of a history that a force or a restore begins from `parent`. No history is
 * listed twice, although a force may be repeated after a crash.
 *
 * @param earlier the parent's own ancestors, oldest first
 */
export function withAncestor(earlier: readonly Ancestor[], parent: Ancestor): Ancestor[] {
  const others = earlier.filter(({ history }) => history !== parent.history);
  return [...others, parent].slice(-ANCESTORS_MAX);
}
