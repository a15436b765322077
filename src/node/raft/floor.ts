/**
 * The floor: the index and term of the latest entry that any peer has reported as committed. Peers
 * report it in their handshake (standing/incarnation-guard.ts), so it is known without a leader.
 *
 * A member whose log ends before the floor does not campaign (mayCampaign in state.ts), and a
 * candidate with such a log gets no vote (election.ts). Every legitimate leader holds all committed
 * entries (thesis 3.6), so this costs no liveness. It matters after disks were restored from older
 * copies, when the members that lack those entries could otherwise form a majority.
 */

import { type LogIndex, NO_NODE, Role, type Term } from '../../../include/node.ts';
import { endsBefore } from './log.ts';
import { becomeFollower } from './role.ts';
import { isBelowFloor, type Raft } from './state.ts';

/** Reports that a peer has committed the entry with this index and term. */
export function raiseFloor(raft: Raft, index: LogIndex, term: Term): void {
  if (endsBefore(index, term, raft.floor)) return;
  raft.floor = { index, term };
  // mayCampaign only prevents new campaigns. A candidate or leader below the floor must stop too,
  // or it could overwrite the committed entries that it lacks.
  if (raft.role !== Role.Follower && isBelowFloor(raft)) {
    becomeFollower(raft, raft.term, NO_NODE, 'a peer has committed entries that it lacks');
  }
}
