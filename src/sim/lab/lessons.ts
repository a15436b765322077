/** The lab's lessons: the interaction scripts that teach Raft, in reading order. */

import type { SceneTitle } from '../../../include/laboratory.ts';

/** Any other script can still be opened by name, as `#scene=NAME`. */
export const LESSONS: readonly SceneTitle[] = [
  {
    name: 'election',
    title: 'Leader election',
    summary: 'A follower times out, collects pre-votes and then votes, and becomes the leader.',
  },
  {
    name: 'split-vote',
    title: 'Split vote',
    summary: 'Two candidates tie, so the term has no leader. The next timeout settles it.',
  },
  {
    name: 'lost-leader',
    title: 'Leader failure',
    summary: 'The leader crashes. Its connections break, so a follower campaigns immediately.',
  },
  {
    name: 'partition',
    title: 'Network partition',
    summary: 'A leader in the minority cannot commit, and its entries are later overwritten.',
  },
  {
    name: 'figure-7',
    title: 'Log repair',
    summary: 'A new leader makes six diverged logs match its own (Raft paper, figure 7).',
  },
  {
    name: 'figure-8',
    title: 'The commit rule',
    summary: 'An old entry on a majority is not yet committed (Raft paper, figure 8).',
  },
  {
    name: 'read-index',
    title: 'Linearizable reads',
    summary: 'The leader confirms its leadership with a majority before it serves a read.',
  },
  {
    name: 'follower-commit',
    title: 'A commit at a follower',
    summary: 'The leader announces its sync, so a follower commits a round trip earlier.',
  },
  {
    name: 'snapshot',
    title: 'Snapshots',
    summary: 'A follower that needs compacted entries catches up from a snapshot.',
  },
  {
    name: 'change-voters',
    title: 'Membership change',
    summary: 'Two voters are replaced through joint consensus, which needs both majorities.',
  },
];
