/**
 * Draws the members' Raft logs with a row per member and a column per index, so that differences
 * line up. Like the ring, it takes plain data.
 */

import type { RaftEntryView, RaftMemberView } from '../../include/raft-view.ts';
import './cluster-drawing.css';

/** Number of colours that terms cycle through. */
const TERM_COLOURS = 4;

/** Widths in pixels: one log entry, the space before the entries, and a phone or tablet. */
const ENTRY_WIDTH = 93;
const BESIDE_ENTRIES = 100;
const NARROW = 992;

/** Returns the CSS class for a term's colour. */
export const termClass = (term: number): string => `term${term % TERM_COLOURS}`;

type LogsProps = {
  readonly members: readonly RaftMemberView[];
  /** Maximum entries per row. The newest are shown. */
  readonly columns: number;
};

export function Logs({ members, columns }: LogsProps) {
  const last = Math.max(0, ...members.map(({ log }) => log.at(-1)?.index ?? 0));
  const first = Math.max(1, last - columns + 1);
  const indexes = Array.from({ length: last - first + 1 }, (_, slot) => first + slot);
  return (
    <>
      <p class="quiet">
        Each member's log. Entries known to be committed are filled. <i class="mark commit" />{' '}
        commit index, <i class="mark applied" /> applied index.
      </p>
      <table class="logs">
        <thead>
          <tr>
            <th scope="col">Index</th>
            {indexes.map((index) => (
              <th key={index} scope="col">
                {index}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {members.map((member) => (
            <tr key={member.id}>
              <th scope="row">{member.id}</th>
              {indexes.map((index) => (
                <Entry key={index} index={index} member={member} entry={entryAt(member, index)} />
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
  return Math.max(3, Math.min(16, Math.floor(space / ENTRY_WIDTH)));
}

function entryAt({ log }: RaftMemberView, index: number): RaftEntryView | undefined {
  return log[index - (log[0]?.index ?? 0)];
}

type EntryProps = {
  readonly index: number;
  readonly member: RaftMemberView;
  readonly entry: RaftEntryView | undefined;
};

function Entry({ index, member, entry }: EntryProps) {
  const { commitIndex, appliedIndex } = member;
  if (entry === undefined) return <td />;
  const isCommitted = index <= commitIndex;
  const { term, text } = entry;
  return (
    <td title={`${text}: term ${term}, ${isCommitted ? 'committed' : 'not committed'}`}>
      <span class={`entry-box ${termClass(term)}${isCommitted ? '' : ' open'}`}>
        <small>{term}</small> {text}
      </span>
      {index === commitIndex && <i class="mark commit" />}
      {index === appliedIndex && <i class="mark applied" />}
    </td>
  );
}
