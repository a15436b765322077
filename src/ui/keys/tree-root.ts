/** The prefix to which the user has narrowed the tree. It is the URL's `tree`, as in links.ts. */

import { readKey, showKey } from '../key-text.ts';
import { route } from '../navigation.ts';
import { linkTo, parseRoute } from '../route.ts';

/** Returns the prefix of the displayed tree. */
export function treeRoot(): Uint8Array {
  return readKey(route.value.query.get('tree') ?? '');
}

/** Returns a link of the key browser that shows the tree of a prefix, by default the same tree. */
export function withTree(link: string, root: Uint8Array = treeRoot()): string {
  const { path, query } = parseRoute(link);
  return linkTo(path, { ...Object.fromEntries(query), tree: showKey(root) || undefined });
}
