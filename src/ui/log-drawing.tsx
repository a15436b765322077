/**
 * Draws the members' Raft logs with a row per member and a column per index, so that differences
 * line up. Like the ring, it takes plain data.
 */

import type { RaftMemberView } from '../../include/raft-view.ts';
import { showName } from './key-text.ts';
import { type LogColumn, logColumns } from './log-columns.ts';
import { nodeName } from './member-names.ts';
import './cluster-drawing.css';

/** Number of colours that terms cycle through. */
const TERM_COLOURS = 4;

/** Widths in pixels: one log entry, the space before the entries, and a phone or tablet. */
const ENTRY_WIDTH = 93;
const BESIDE_ENTRIES = 125;
const NARROW = 992;

/** Returns the CSS class for a term's colour. */
export const termClass = (term: number): string => `term${term % TERM_COLOURS}`;

type LogsProps = {
  readonly members: readonly RaftMemberView[];
  /** Maximum entries per row. The newest are shown. */
  readonly columns: number;
};

export function Logs({ members, columns }: LogsProps) {
  const shown = logColumns(members, columns);
  return (
    <>
      <p class="quiet">
        Each member's log. Entries known to be committed are filled. <i class="mark commit" />{' '}
        commit index, <i class="mark applied" /> applied index.
        {shown.some(({ isFolded }) => isFolded) && ' +N stands for N time or session entries.'}
      </p>
      <table class="logs">
        <thead>
          <tr>
            <th scope="col">Index</th>
            {shown.map(({ first, isFolded }) => (
              <th key={first} scope="col">
                {isFolded ? '…' : first}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {members.map((member) => (
            <tr key={member.id}>
              <th scope="row">{nodeName(member.id)}</th>
              {shown.map((column) => (
                <Cell key={column.first} column={column} member={member} />
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </>
  );
}

/** Returns how many entries fit beside the ring in a window of this width. */
export function columnsOf(width: number): number {
  const space = (width < NARROW ? width : width * 0.6) - BESIDE_ENTRIES;
  return Math.max(3, Math.min(16, space / ENTRY_WIDTH));
}

/** Draws a member's entry in a column, or the number of its folded entries there. */
function Cell({ column, member }: { column: LogColumn; member: RaftMemberView }) {
  const { log, commitIndex, appliedIndex } = member;
  const isInside = (index: number): boolean => index >= column.first && index <= column.last;
  const entries = log.filter(({ index }) => isInside(index));
  const entry = entries.at(-1);
  if (entry === undefined) return <td />;
  const { index, term } = entry;
  const isCommitted = index <= commitIndex;
  const text = column.isFolded
    ? `time or session entries (${entries.length})`
    : showName(entry.text);
  const classes = [termClass(term), !isCommitted && 'open', column.isFolded && 'sessions'];
  return (
    <td title={`${text}: term ${term}, ${isCommitted ? 'committed' : 'not committed'}`}>
      <span class={`entry-box ${classes.filter(Boolean).join(' ')}`}>
        {!column.isFolded && <small>{term}</small>} {column.isFolded ? `+${entries.length}` : text}
      </span>
      {isInside(commitIndex) && <i class="mark commit" />}
      {isInside(appliedIndex) && <i class="mark applied" />}
    </td>
  );
}
