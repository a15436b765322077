/**
 * The leader's part in incarnations: it gives the cluster its identity, records each member's data
 * directory, and replaces a record in the two steps that include/incarnation.ts describes.
 */

import type { Log } from '../../../include/log.ts';
import {
  ChangeResult,
  INCARNATIONS_VERSION,
  type IncarnationRecord,
  type Incarnations,
  NO_INCARNATION,
  type NodeId,
  Role,
  type Roster,
} from '../../../include/node.ts';
import type { Random } from '../../base/random.ts';
import type { Store } from '../../kvstore/store.ts';
import { hasCaughtUp } from '../peers/catch-up.ts';
import { withInitialUrls } from '../peers/roster.ts';
import type { Transport } from '../peers/transport.ts';
import type { Versions } from '../peers/versions.ts';
import { majorityOf } from '../raft/quorum.ts';
import * as core from '../raft/raft.ts';
import type { IncarnationGuard } from './incarnation-guard.ts';
import { generateIncarnation } from './own-incarnation.ts';

/** What an Admission needs from its member. */
export type AdmissionOptions = {
  readonly raft: core.Raft;
  readonly store: Pick<Store, 'clusterVersion' | 'isDowngrading'>;
  readonly transport: Pick<Transport, 'peers'>;
  readonly versions: Pick<Versions, 'admitsVersion'>;
  readonly incarnationGuard: Pick<IncarnationGuard, 'hasUpgradedDirectory'>;
  /** The members, if the configuration has no roster. */
  readonly roster: Roster;
  readonly random: Random;
  readonly log: Log;
};

/** Keeps the recorded incarnations up to date while this member leads. */
export class Admission {
  readonly #options: AdmissionOptions;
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
    if (store.isDowngrading() && store.clusterVersion() < INCARNATIONS_VERSION) {
      return current !== undefined && this.#change(undefined);
    }
    const changed = this.#changedRecords();
    if (changed.length === 0 || !versions.admitsVersion(INCARNATIONS_VERSION)) return false;
    const kept = current?.members.filter(({ id }) => !changed.some((each) => each.id === id));
    const members = [...(kept ?? []), ...changed].sort((a, b) => a.id - b.id);
    this.#logChanges(changed);
    return this.#change({ ...(current ?? this.#generateIdentity()), members });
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
    // An entry that cannot be committed would also lock out the old directory, should it return.
    const { voters } = raft.configuration;
    const counted = online.filter((id) => raft.progress.get(id)?.isLearner === false);
    if (counted.length < majorityOf(voters.length)) return [];
    return online.flatMap((id) => nextRecord(raft, id) ?? []);
  }

  #logChanges(changed: readonly IncarnationRecord[]): void {
    const { raft, log } = this.#options;
    for (const { id, isAdmitted } of changed) {
      const before = core.incarnationRecord(raft.configuration, id);
      if (!isAdmitted) log.warn('member has a new data directory, catching it up', { peer: id });
      else if (before !== undefined) log.info('readmitting member', { peer: id });
    }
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
