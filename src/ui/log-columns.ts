/** Chooses the columns of the log drawing. */

import type { RaftMemberView } from '../../include/raft-view.ts';

/** One log index, or a run of stamps and session entries that share a narrow column. */
export type LogColumn = {
  readonly first: number;
  readonly last: number;
  readonly isFolded: boolean;
};

/** The width of a folded column, relative to that of one entry. */
const FOLDED_WIDTH = 0.45;

const FOLDED_TEXTS: ReadonlySet<string> = new Set(['(session)', '(session ends)', '(time)']);

/**
 * Returns the newest columns that fit, oldest first. Every client opens and ends a session, and
 * most writes have a stamp, so those entries are folded to leave space for the writes.
 *
 * @param width the available width, in entries
 */
export function logColumns(members: readonly RaftMemberView[], width: number): LogColumn[] {
  const entries = members.flatMap(({ log }) => log);
  const indexes = [...new Set(entries.map(({ index }) => index))].sort((a, b) => b - a);
  const columns: LogColumn[] = [];
  let used = 0;
  for (const index of indexes) {
    const isFolded = entries.every(
      (entry) => entry.index !== index || FOLDED_TEXTS.has(entry.text),
    );
    const [next] = columns;
    if (next !== undefined && next.first !== index + 1) break;
    if (isFolded && next?.isFolded === true) {
      columns[0] = { ...next, first: index };
      continue;
    }
    used += isFolded ? FOLDED_WIDTH : 1;
    if (used > width) break;
    columns.unshift({ first: index, last: index, isFolded });
  }
  return columns;
}
