/**
 * Mutations of the recovery rules (docs/internals/recovery.md) and of the advice, each with the
 * runs that reveal it.
 * Another mutation of rule 5 belongs to a trial (../trials/corruption-trials.ts).
 */

import { ConflictKind, MessageType, Role } from '../../../../include/node.ts';
import { diagnose, type Option } from '../../../../src/diagnose/advice.ts';
import { isArchive } from '../../../../src/diagnose/facts.ts';
import { changeIncarnations, incarnationRecord } from '../../../../src/node/raft/raft.ts';
import { foreignError } from '../../../../src/node/standing/conflicts.ts';
import { TenureClock } from '../../../../src/node/standing/tenure.ts';
import type { RecoveryOptions } from './run.ts';

/** Returns a run whose diagnosis has its options changed. */
function withOptions(change: (options: readonly Option[]) => readonly Option[]): RecoveryOptions {
  return {
    isAdvised: true,
    diagnose: (facts) => {
      const { histories, advice } = diagnose(facts);
      return { histories, advice: { ...advice, options: change(advice.options) } };
    },
  };
}

/** Returns a run whose diagnosis prints its commands without a text. */
function withoutText(pattern: RegExp): RecoveryOptions {
  return withOptions((options) =>
    options.map((option) => ({
      ...option,
      steps: option.steps.map((step) => ({
        ...step,
        commands: step.commands.map((command) => command.replace(pattern, '')),
      })),
    })),
  );
}

/** Returns a run in which founders are wiped, and a majority that dials them counts for nothing. */
function withoutClaims(autoRestores: boolean): RecoveryOptions {
  return {
    isAdvised: false,
    variant: { opening: 'minority wiped in an outgrown cluster', autoRestores },
    mutationHooks: {
      started: ({ member }) => {
        member.cluster.foreignNodes.isPlaceClaimed = () => false;
      },
    },
  };
}

/** Returns a run in which founders are wiped, and a listed member's silence counts for nothing. */
function withoutSilence(autoRestores: boolean): RecoveryOptions {
  return {
    isAdvised: false,
    variant: {
      opening: 'minority wiped in an outgrown cluster',
      autoRestores,
      assumesOneHost: false,
    },
    mutationHooks: {
      started: ({ member }) => {
        Object.defineProperty(member.cluster.firstElection, 'silence', { value: undefined });
      },
    },
  };
}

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
          guard.handleIntroduction = (peer, sent, ...rest) => {
            const own = guard.introduce(peer).cluster;
            handle(
              peer,
              sent && { ...sent, cluster: (sent.cluster && own) || sent.cluster },
              ...rest,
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
  ['rule 2: empty members found a cluster without a listed member', withoutSilence(false)],
  ['rule 2: an automatic restore serves without a listed member', withoutSilence(true)],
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
      accidents: ['volume missing at start', 'disk full'],
      isAdvised: false,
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
  [
    'rule 2: a working majority stops for a copy that dials it',
    {
      accidents: ['copy forced elsewhere'],
      mutationHooks: {
        started: ({ member }) => {
          const { incarnationGuard: guard, standing } = member.cluster;
          const handle = guard.handleIntroduction.bind(guard);
          guard.handleIntroduction = (peer, sent, ...rest) => {
            const history = sent?.cluster;
            if (history && standing.history && history !== standing.history) {
              standing.stop({ kind: ConflictKind.Rival, peer, history });
            }
            handle(peer, sent, ...rest);
          };
        },
      },
    },
  ],
  [
    'rule 2: a replaced site serves beside its successor',
    {
      accidents: ['force'],
      mutationHooks: {
        started: ({ member }) => {
          const { incarnationGuard: guard, standing } = member.cluster;
          guard.compareHistories = () => {};
          const handle = guard.handleIntroduction.bind(guard);
          guard.handleIntroduction = (peer, sent, ...rest) => {
            if (sent?.evidence?.ancestors.some(({ history }) => history === standing.history)) {
              throw foreignError(peer, member.raft.id);
            }
            handle(peer, sent, ...rest);
          };
        },
      },
    },
  ],
  [
    'rule 2: a replaced site serves beside its restore',
    {
      accidents: ['restore'],
      isAdvised: false,
      mutationHooks: { directory: (directory) => ({ ...directory, isManual: () => false }) },
    },
  ],
  [
    'promise 1: a restore replaces a majority that has kept working',
    {
      isAdvised: false,
      variant: { opening: 'member restored beside the majority' },
      mutationHooks: {
        started: ({ member: { cluster } }) => {
          const { get } = Object.getOwnPropertyDescriptor(TenureClock.prototype, 'current');
          const forgetful = () => ({ ...get.call(cluster.tenure), workedMs: 0 });
          Object.defineProperty(cluster.tenure, 'current', { get: forgetful });
        },
      },
    },
  ],
  [
    'promise 2: a restored member begins beside a working majority',
    {
      isAdvised: false,
      variant: { opening: 'member restored beside the majority' },
      mutationHooks: {
        started: ({ member }) => {
          member.cluster.incarnationGuard.noteCaller = () => {};
        },
      },
    },
  ],
  ['rule 2: a wiped minority serves beside the majority', withoutClaims(false)],
  ['rule 2: an automatically restored minority serves beside the majority', withoutClaims(true)],
  [
    'rule 5: an Append from the WAL carries no hash',
    {
      isAdvised: false,
      variant: { opening: 'term used again after a rollback', tailEntriesMax: 1 },
      mutationHooks: {
        started: ({ member: { raft, options } }) => {
          const { send } = options.transport;
          options.transport.send = (message) => {
            const isFromWal =
              message.type === MessageType.Append && message.hashFromIndex < raft.log.startIndex;
            send(isFromWal ? { ...message, context: 0 } : message);
          };
        },
      },
    },
  ],
  [
    'rule 5: a follower ignores the hash in an Append',
    {
      isAdvised: false,
      variant: { opening: 'term used again after a rollback' },
      mutationHooks: {
        started: ({ member }) => {
          const receive = member.receive.bind(member);
          member.receive = (message) =>
            receive(message.type === MessageType.Append ? { ...message, context: 0 } : message);
        },
      },
    },
  ],
  [
    'advice: diagnose ignores snapshots and timelines beside a directory',
    {
      isAdvised: true,
      diagnose: (facts) => {
        const copies = facts.sources.filter((source) => !isArchive(source));
        return diagnose(
          copies.some(({ hasData }) => hasData) ? { ...facts, sources: copies } : facts,
        );
      },
    },
  ],
  [
    'advice: every option claims to lose nothing',
    withOptions((options) => options.map((option) => ({ ...option, loses: '' }))),
  ],
  ['advice: the options are in reverse order', withOptions((options) => options.toReversed())],
  ['advice: a learner is added as a voter', withoutText(/ --learner/)],
  ['advice: a member loses its zone', withoutText(/ --zone \S+/)],
  ['advice: a force lacks --accept-data-loss', withoutText(/ --accept-data-loss/)],
  [
    'advice: the members start without being restored',
    withOptions((options) =>
      options.map((option) => ({
        ...option,
        steps: option.steps.filter(({ text }) => !text.startsWith('Restore')),
      })),
    ),
  ],
]);
