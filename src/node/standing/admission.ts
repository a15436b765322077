/**
 * The leader's part in incarnations, the ids of data directories (include/incarnation.ts). It
 * records in the Raft configuration which directory may vote for each member. With the first
 * records it generates the history number, which tells this cluster from others with the same
 * member list (docs/internals/recovery.md).
 *
 * When a member returns with a new directory, the leader appends three entries, one at a time:
 *
 *   probe       an empty entry, which shows that a majority without the member can commit
 *   exclusion   records the new directory as not admitted, so neither directory has a vote
 *   admission   gives the new directory the vote, once it has caught up
 *
 * An exclusion takes effect when it is appended. Without the probe, it could lock out an old
 * directory that was only unmounted, and that the cluster needs for its majority.
 */

import type { Log } from '../../../include/log.ts';
import {
  ChangeResult,
  EntryType,
  type Incarnation,
  type IncarnationRecord,
  type Incarnations,
  type LogIndex,
  type NodeId,
  ProposeResult,
  Role,
  type Roster,
  type Term,
} from '../../../include/node.ts';
import { assert } from '../../base/assert.ts';
import type { Random } from '../../base/random.ts';
import type { MemberMaintenance } from '../maintenance/maintenance.ts';
import { hasCaughtUp } from '../peers/catch-up.ts';
import { withInitialUrls } from '../peers/roster.ts';
import type { Transport } from '../peers/transport.ts';
import type { Versions } from '../peers/versions.ts';
import { isSoleVoter } from '../raft/incarnations.ts';
import { isMajorityIn } from '../raft/quorum.ts';
import * as core from '../raft/raft.ts';
import type { IncarnationGuard } from './incarnation-guard.ts';
import { generateIncarnation } from './own-incarnation.ts';

/** What an Admission needs from its member. */
export type AdmissionOptions = {
  readonly raft: core.Raft;
  readonly transport: Pick<Transport, 'peers'>;
  readonly versions: Pick<Versions, 'raiseToFloor'>;
  readonly incarnationGuard: Pick<IncarnationGuard, 'hasUpgradedDirectory' | 'hasStartedEmpty'>;
  readonly health: Pick<MemberMaintenance, 'disarmAlarmsOf' | 'requestCheck'>;
  /** The initial members and their addresses, for a configuration that has no roster yet. */
  readonly roster: Roster;
  readonly random: Random;
  readonly log: Log;
};

/** The empty entry that the leader appended when a member's new directory connected. */
type Probe = { readonly incarnation: Incarnation; readonly index: LogIndex; readonly term: Term };

/** Keeps the recorded incarnations up to date while this member leads. */
export class Admission {
  readonly #options: AdmissionOptions;
  readonly #probes: Map<NodeId, Probe> = new Map();
  #isDue = false;

  constructor(options: AdmissionOptions) {
    this.#options = options;
  }

  /** Requests a check, which `run` makes as soon as the configuration can be changed. */
  schedule(): void {
    this.#isDue = true;
  }

  /** Runs the check if one is due. @returns whether it appended an entry */
  run(): boolean {
    if (!this.#isDue) return false;
    const { raft, versions } = this.#options;
    // A leader that cannot change its configuration yet leaves the check due, for a later call.
    if (raft.role === Role.Leader && core.checkConfigurationChange(raft) !== ChangeResult.Accepted)
      return false;
    this.#isDue = false;
    if (raft.role !== Role.Leader) return false;

    const current = raft.configuration.incarnations;
    const lastIndex = core.lastIndex(raft);
    const changed = this.#changedRecords();
    if (changed.length === 0 || !versions.raiseToFloor()) {
      // #changedRecords may have appended a probe, and raiseToFloor a higher cluster version.
      return core.lastIndex(raft) > lastIndex;
    }
    assert(core.isSelfAdmitted(raft), 'only an admitted directory admits others');
    const kept = current?.members.filter(({ id }) => !changed.some((each) => each.id === id));
    const members = [...(kept ?? []), ...changed].sort((a, b) => a.id - b.id);
    const { configuration: before } = raft;
    if (!this.#change({ ...(current ?? this.#generateIdentity()), members })) return false;
    for (const record of changed) this.#follow(record, core.incarnationRecord(before, record.id));
    return true;
  }

  /** Appends a configuration with these incarnations. Returns whether the core accepted it. */
  #change(incarnations: Incarnations): boolean {
    const { raft } = this.#options;
    const { roster = this.#options.roster } = raft.configuration;
    // Peer URLs enter the log only together with incarnations, so this entry adds those of the
    // initial member list.
    const withUrls = withInitialUrls(roster, this.#options.roster);
    return core.changeIncarnations(raft, withUrls, incarnations) === ChangeResult.Accepted;
  }

  /** Generates the history number (`cluster`), which is stored with the first records. */
  #generateIdentity(): Omit<Incarnations, 'members'> {
    const { random, incarnationGuard } = this.#options;
    return {
      cluster: generateIncarnation(random),
      isUpgraded: incarnationGuard.hasUpgradedDirectory,
    };
  }

  /** Returns the records to append now, for members that are online. May append probes. */
  #changedRecords(): IncarnationRecord[] {
    const { raft, transport } = this.#options;
    const online = [raft.id];
    for (const peer of transport.peers()) if (peer.isOnline) online.push(peer.id);
    // A member that reconnects needs a new probe, because the majority that committed its earlier
    // probe may be gone by then.
    for (const id of this.#probes.keys()) if (!online.includes(id)) this.#probes.delete(id);
    // `isLearner` is also set for a voter whose directory is not admitted.
    const counts = (id: NodeId): boolean =>
      online.includes(id) && raft.progress.get(id)?.isLearner === false;
    // A configuration that cannot be committed would block every later one.
    if (!isMajorityIn(raft.configuration, counts)) return [];
    return online.flatMap((id) => {
      const record = nextRecord(raft, id);
      if (record === undefined) this.#probes.delete(id);
      return record !== undefined && this.#isSafe(record) ? [record] : [];
    });
  }

  /** Returns whether a record may be appended now. For an exclusion, it first appends the probe. */
  #isSafe({ id, incarnation, isAdmitted }: IncarnationRecord): boolean {
    const { raft } = this.#options;
    const isExclusion = !isAdmitted && core.incarnationRecord(raft.configuration, id)?.isAdmitted;
    if (!isExclusion) return true;
    // The probe shows that a majority remains without this member, so it must not count for it.
    assert(raft.progress.get(id)?.isLearner === true, 'a new directory commits no probe', id);
    const probe = this.#probes.get(id);
    // Another leader may have overwritten the probe of an earlier term.
    if (probe?.incarnation === incarnation && probe.term === raft.term) {
      assert(probe.index <= core.lastIndex(raft), 'a leader keeps the probes of its term', id);
      return probe.index <= core.commitIndex(raft);
    }
    if (core.propose(raft, EntryType.Empty, Buffer.alloc(0)) === ProposeResult.Accepted) {
      this.#probes.set(id, { incarnation, index: core.lastIndex(raft), term: raft.term });
    }
    return false;
  }

  /**
   * Acts on a record that was just appended in place of `before`. The member has either lost its
   * store, or kept it, as after the loss of its WAL or a rollback of its disk.
   */
  #follow(record: IncarnationRecord, before: IncarnationRecord | undefined): void {
    const { raft, log, incarnationGuard, health } = this.#options;
    const { id: peer, incarnation, isAdmitted } = record;
    // A member's first record replaces no directory.
    if (before === undefined) return;
    // Only a sole voter's new directory is admitted without an exclusion first, because no other
    // member could commit one.
    const isOneStep = isAdmitted && incarnation !== before.incarnation;
    assert(
      !isOneStep || isSoleVoter(raft.configuration, peer),
      'exclusion precedes admission',
      peer,
    );
    assert(isAdmitted || peer !== raft.id, 'a leader never excludes itself');
    const hasNewStore = incarnationGuard.hasStartedEmpty(peer);
    // The NOSPACE alarm of a store that no longer exists would keep the cluster rejecting writes.
    if (incarnation !== before.incarnation && hasNewStore) health.disarmAlarmsOf(peer);
    if (!isAdmitted) return log.warn('member has a new data directory, catching it up', { peer });
    log.info('readmitting member', { peer });
    // A kept store comes from a disk that has lost data, so the hash check runs early.
    if (!hasNewStore) health.requestCheck();
  }
}

/** Returns the record that a member should get now, or undefined if it keeps its current one. */
function nextRecord(raft: core.Raft, id: NodeId): IncarnationRecord | undefined {
  const claim = raft.progress.get(id)?.claim;
  // The member has not connected yet.
  if (claim === undefined) return undefined;
  const { incarnation } = claim;
  const record = core.incarnationRecord(raft.configuration, id);
  if (record?.incarnation !== incarnation) {
    // Admitted in one step only if it votes already: a member's first directory, or a sole voter's.
    return { id, incarnation, isAdmitted: core.isAdmitted(raft.configuration, id, claim) };
  }
  if (record.isAdmitted) return undefined;
  // The member must hold the exclusion, and so every entry that its old directory acknowledged.
  // Otherwise its vote could elect a leader that lacks a committed entry.
  const status = core.raftStatus(raft);
  const isReady = hasCaughtUp(status, id, status.configurationIndex);
  return isReady ? { ...record, isAdmitted: true } : undefined;
}
