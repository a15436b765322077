/**
 * Mutations of the recovery rules (docs/internals/recovery.md), each with the accidents that reveal
 * it. The mutation of rule 5 belongs to a trial (src/sim/faults/corruption-trials.ts).
 */

import { Role } from '../../../include/node.ts';
import { changeIncarnations, incarnationRecord } from '../../../src/node/raft/raft.ts';
import type { RecoveryOptions } from './run.ts';

/** The mutations, keyed by a description of the bug. */
export const RECOVERY_MUTATIONS: ReadonlyMap<string, RecoveryOptions> = new Map<
  string,
  RecoveryOptions
>([
  [
    'rule 1: a member takes a peer of another history for one of its own',
    {
      accidents: ['volume missing at start'],
      mutationHooks: {
        started: ({ member }) => {
          const { incarnationGuard: guard } = member.cluster;
          const handle = guard.handleIntroduction.bind(guard);
          guard.handleIntroduction = (peer, sent, isDialled) => {
            const own = guard.introduce(peer).cluster;
            handle(
              peer,
              sent && { ...sent, cluster: (sent.cluster && own) || sent.cluster },
              isDialled,
            );
          };
        },
      },
    },
  ],
  [
    'rule 2: a member serves although a peer contradicts it',
    {
      accidents: ['rollback'],
      mutationHooks: {
        started: ({ member }) => {
          const { standing } = member.cluster;
          standing.stop = () => {};
        },
      },
    },
  ],
  [
    'rule 2: an empty member founds a cluster without waiting for its peers',
    { accidents: ['wipe'], settings: { foundingWaitMs: 0 } },
  ],
  [
    'rule 2: a member that is behind answers serializable reads',
    {
      accidents: ['wipe'],
      mutationHooks: {
        started: ({ member }) => {
          const { standing } = member.cluster;
          Object.defineProperty(standing, 'isBehind', { value: false });
        },
      },
    },
  ],
  [
    'rule 3: a member does not notice that its directory was replaced',
    {
      accidents: ['volume mounted late'],
      mutationHooks: {
        directory: (directory) => Object.assign(directory, { checkInPlace: () => {} }),
      },
    },
  ],
  [
    'rule 4: a member that lost its WAL sets its store aside too',
    {
      accidents: ['WAL lost'],
      mutationHooks: {
        directory: (directory) => ({ ...directory, setLogAside: directory.setAside }),
      },
    },
  ],
  [
    'rule 4: a leader excludes a directory before a majority without it has written',
    {
      accidents: ['disk full', 'volume missing at start'],
      mutationHooks: {
        settled: ({ member: { raft } }) => {
          const { roster, incarnations } = raft.configuration;
          if (raft.role !== Role.Leader || !roster || !incarnations) return;
          for (const { id, claim } of raft.others) {
            const old = incarnationRecord(raft.configuration, id);
            if (!claim?.isRejoining || !old?.isAdmitted) continue;
            if (old.incarnation === claim.incarnation) continue;
            const excluded = { id, incarnation: claim.incarnation, isAdmitted: false };
            const members = incarnations.members.map((each) => (each === old ? excluded : each));
            changeIncarnations(raft, roster, { ...incarnations, members });
          }
        },
      },
    },
  ],
]);
