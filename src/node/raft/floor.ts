/**
 * The floor: the latest position that any peer has reported as committed.
 *
 * Every legitimate leader holds all committed entries (thesis 3.6), so refusing a leader or a
 * candidate whose log ends before the floor costs no liveness. It matters after disks were rolled
 * back, when the members that lack those entries could otherwise form a majority.
 */

import { type LogIndex, NO_NODE, Role, type Term } from '../../../include/node.ts';
import { endsBefore } from './log.ts';
import { becomeFollower } from './role.ts';
import { isBelowFloor, type Raft } from './state.ts';

/** Reports that a peer has committed the entry with this index and term. */
export function raiseFloor(raft: Raft, index: LogIndex, term: Term): void {
  if (endsBefore(index, term, raft.floor)) return;
  raft.floor = { index, term };
  if (raft.role !== Role.Follower && isBelowFloor(raft)) {
    becomeFollower(raft, raft.term, NO_NODE, 'a peer has committed entries that it lacks');
  }
}
