/** Logs the Raft core's state transitions for operators. */

import type { Log } from '../../../include/log.ts';
import { NO_NODE, type RaftEvent, Role } from '../../../include/node.ts';
import { WAITS } from '../standing/waits.ts';

/** Logs one Raft event. */
export function logRaftEvent(log: Log, event: RaftEvent): void {
  switch (event.kind) {
    case 'role':
      return log.info(roleLine(event.role), { term: event.term, reason: event.reason });
    case 'leader':
      if (event.leader === NO_NODE) return log.info('leader lost', { term: event.term });
      return log.info('leader elected', { leader: event.leader, term: event.term });
    case 'vote': {
      const { candidate, term, granted } = event;
      return log.info(event.pre ? 'pre-vote' : 'vote', { candidate, term, granted });
    }
    case 'log-differs': {
      const { kind: _, ...what } = event;
      const remedy =
        "this member stops serving until it is repaired from another member's snapshot";
      return log.error("the log differs from the leader's", { ...what, remedy });
    }
    case 'term-refused': {
      const { from, term } = event;
      const remedy = `${WAITS.term.reason}; ${WAITS.term.remedy}`;
      return log.error('term refused', { from, term, remedy });
    }
    case 'transfer-aborted':
      return log.warn('leader transfer aborted', { target: event.target, reason: event.reason });
    case 'configuration': {
      const { voters, outgoing, learners, incarnations } = event.of;
      const admitted = incarnations?.members.filter((each) => each.isAdmitted).map(({ id }) => id);
      const lists = { voters, outgoing, learners, ...(admitted && { admitted }) };
      return log.info('configuration', { index: event.index, ...lists });
    }
    case 'rolled-back':
      return; // standing/incarnation-guard.ts logs it, once per incarnation.
    case 'committed-conflict': {
      return log.error('committed entries contradicted', {
        from: event.from,
        index: event.index,
        reason: 'another member lost acknowledged writes and helped to elect this leader',
      });
    }
  }
}

function roleLine(role: Role): string {
  switch (role) {
    case Role.Follower:
      return 'became follower';
    case Role.PreCandidate:
      return 'pre-vote started';
    case Role.Candidate:
      return 'election started';
    case Role.Leader:
      return 'became leader';
  }
}
