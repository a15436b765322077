/**
 * The leader's part in incarnations: it gives the cluster its identity, records each member's data
 * directory, and replaces a record in the two steps that include/incarnation.ts describes.
 *
 * The first step also locks out the old directory, should it return. It is therefore taken only
 * after a majority without that member has committed an empty entry, and so has shown that it can
 * commit the step too.
 */

import type { Log } from '../../../include/log.ts';
import {
  ChangeResult,
  EntryType,
  type Incarnation,
  type IncarnationRecord,
  type Incarnations,
  type LogIndex,
  NO_INCARNATION,
  type NodeId,
  ProposeResult,
  Role,
  type Roster,
  type Term,
} from '../../../include/node.ts';
import { supports } from '../../../include/rpc.ts';
import { assert } from '../../base/assert.ts';
import type { Random } from '../../base/random.ts';
import type { Store } from '../../kvstore/store.ts';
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
  readonly store: Pick<Store, 'clusterVersion' | 'isDowngrading'>;
  readonly transport: Pick<Transport, 'peers'>;
  readonly versions: Pick<Versions, 'admitsFeature'>;
  readonly incarnationGuard: Pick<IncarnationGuard, 'hasUpgradedDirectory' | 'hasStartedEmpty'>;
  readonly health: Pick<MemberMaintenance, 'disarmAlarmsOf' | 'requestCheck'>;
  /** The members, if the configuration has no roster. */
  readonly roster: Roster;
  readonly random: Random;
  readonly log: Log;
};

/** The empty entry that the leader appended when it met a member's new directory. */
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
    this.#isDue = this.#options.raft.claim !== undefined;
  }

  /** Runs the check if one is due. @returns whether it appended an entry */
  run(): boolean {
    if (!this.#isDue) return false;
    const { raft, store, versions } = this.#options;
    if (raft.role === Role.Leader && core.checkConfigurationChange(raft) !== ChangeResult.Accepted)
      return false;
    this.#isDue = false;
    if (raft.role !== Role.Leader) return false;

    const current = raft.configuration.incarnations;
    if (store.isDowngrading() && !supports(store.clusterVersion(), 'incarnations')) {
      return current !== undefined && this.#change(undefined);
    }
    const lastIndex = core.lastIndex(raft);
    const changed = this.#changedRecords();
    if (changed.length === 0 || !versions.admitsFeature('incarnations')) {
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

  #change(incarnations: Incarnations | undefined): boolean {
    const { raft } = this.#options;
    const { roster = this.#options.roster } = raft.configuration;
    const withUrls = withInitialUrls(roster, this.#options.roster);
    return core.changeIncarnations(raft, withUrls, incarnations) === ChangeResult.Accepted;
  }

  #generateIdentity(): Omit<Incarnations, 'members'> {
    const { random, incarnationGuard } = this.#options;
    return {
      cluster: generateIncarnation(random),
      isUpgraded: incarnationGuard.hasUpgradedDirectory,
    };
  }

  #changedRecords(): IncarnationRecord[] {
    const { raft, transport } = this.#options;
    const online = [raft.id];
    for (const peer of transport.peers()) if (peer.isOnline) online.push(peer.id);
    for (const id of this.#probes.keys()) if (!online.includes(id)) this.#probes.delete(id);
    const counts = (id: NodeId): boolean =>
      online.includes(id) && raft.progress.get(id)?.isLearner === false;
    if (!isMajorityIn(raft.configuration, counts)) return [];
    return online.flatMap((id) => {
      const record = nextRecord(raft, id);
      if (record === undefined) this.#probes.delete(id);
      return record !== undefined && this.#isSafe(record) ? [record] : [];
    });
  }

  /** Returns whether a record excludes no directory, or may do so. Otherwise it probes. */
  #isSafe({ id, incarnation, isAdmitted }: IncarnationRecord): boolean {
    const { raft } = this.#options;
    const isExclusion = !isAdmitted && core.incarnationRecord(raft.configuration, id)?.isAdmitted;
    if (!isExclusion) return true;
    assert(raft.progress.get(id)?.isLearner === true, 'a new directory commits no probe', id);
    const probe = this.#probes.get(id);
    if (probe?.incarnation === incarnation && probe.term === raft.term) {
      assert(probe.index <= core.lastIndex(raft), 'a leader keeps the probes of its term', id);
      return probe.index <= core.commitIndex(raft);
    }
    if (core.propose(raft, EntryType.Empty, Buffer.alloc(0)) === ProposeResult.Accepted) {
      this.#probes.set(id, { incarnation, index: core.lastIndex(raft), term: raft.term });
    }
    return false;
  }

  /** Logs a member's new record, and ends or checks what the cluster knew of its old store. */
  #follow(record: IncarnationRecord, before: IncarnationRecord | undefined): void {
    const { raft, log, incarnationGuard, health } = this.#options;
    const { id: peer, incarnation, isAdmitted } = record;
    if (before === undefined) return;
    const isOneStep = isAdmitted && incarnation !== before.incarnation;
    assert(
      !isOneStep || isSoleVoter(raft.configuration, peer),
      'exclusion precedes admission',
      peer,
    );
    assert(isAdmitted || peer !== raft.id, 'a leader never excludes itself');
    const hasNewStore = incarnationGuard.hasStartedEmpty(peer);
    if (incarnation !== before.incarnation && hasNewStore) health.disarmAlarmsOf(peer);
    if (!isAdmitted) return log.warn('member has a new data directory, catching it up', { peer });
    log.info('readmitting member', { peer });
    if (!hasNewStore) health.requestCheck();
  }
}

/** Returns the record that a member should get now, or undefined if it keeps its current one. */
function nextRecord(raft: core.Raft, id: NodeId): IncarnationRecord | undefined {
  const claim = raft.progress.get(id)?.claim;
  if (claim === undefined || claim.incarnation === NO_INCARNATION) return undefined;
  const { incarnation } = claim;
  const record = core.incarnationRecord(raft.configuration, id);
  if (record?.incarnation !== incarnation) {
    return { id, incarnation, isAdmitted: core.isAdmitted(raft.configuration, id, claim) };
  }
  if (record.isAdmitted) return undefined;
  // The member must hold the entry that excluded its old directory, and so all before it.
  const status = core.raftStatus(raft);
  const isReady = hasCaughtUp(status, id, status.configurationIndex);
  return isReady ? { ...record, isAdmitted: true } : undefined;
}
