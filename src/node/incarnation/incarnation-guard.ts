/**
 * A member's own standing in its cluster (include/incarnation.ts). It exchanges introductions with
 * its peers, rejects peers from another cluster, and reacts when its directory turns out to be a
 * replacement, a rolled-back copy or diverged.
 *
 * Invariant: all open connections to and from a peer lead to the one directory that the Raft core
 * has recorded for that peer.
 */

import type { Log } from '../../../include/log.ts';
import {
  FaultKind,
  type Introduction,
  NO_INCARNATION,
  NO_NODE,
  NodeFault,
  type NodeId,
  type RaftEvent,
  TICK_MS,
} from '../../../include/node.ts';
import { ErrorCode, KvorumError, PROTOCOL_VERSION_MIN } from '../../../include/rpc.ts';
import type { Random } from '../../base/random.ts';
import type { Store } from '../../kvstore/store.ts';
import type { Transport } from '../peers/transport.ts';
import * as core from '../raft/raft.ts';
import {
  areForeign,
  committedConfiguration,
  introductionTo,
  NOT_INTRODUCED,
  revealsReplacement,
} from './introductions.ts';
import {
  generateReplacement,
  type IncarnationStorage,
  type OwnIncarnation,
} from './own-incarnation.ts';

/** Election timeouts without a leader after which a member that is not admitted logs why. */
const WAIT_REPORT_TIMEOUTS = 3;

/**
 * Election timeouts for which a diverged member must hear one leader before it gives up its data.
 * The member is silent, so a leader without another majority steps down within two.
 */
const DIVERGED_TIMEOUTS = 3;

/** Maximum number of introductions kept before those of non-members are dropped. */
const INTRODUCTIONS_MAX = 256;

const FOREIGN_REASON =
  'belong to different clusters with the same member list: stop the one from the earlier ' +
  'cluster, move its data directory away and start it again';

/** What an IncarnationGuard needs from its member. */
export type IncarnationGuardOptions = {
  readonly raft: core.Raft;
  readonly store: Pick<Store, 'clusterVersion' | 'revision'>;
  readonly transport: Transport;
  readonly directory: IncarnationStorage & { readonly path: string };
  readonly random: Random;
  readonly log: Log;
  /** Called after the Raft core has learned of a directory, because it may have work to do. */
  readonly onChanged: () => void;
  /** The log and the store must be moved aside, and the node restarted without them. */
  readonly onDiscard: (reason: string) => void;
  readonly onFatal: (cause: unknown) => void;
};

/** The standing of one member. Inactive if its protocol version has no incarnations. */
export class IncarnationGuard {
  readonly #options: IncarnationGuardOptions;
  /** The last introduction of each peer. */
  readonly #introductions: Map<NodeId, Introduction> = new Map();
  /** The cluster identity last announced to the peers. */
  #cluster = NO_INCARNATION;
  #isAdmitted = true;
  #isWaitReported = false;
  #divergedUnder: { readonly term: number; readonly sinceMs: number } | undefined;

  constructor(options: IncarnationGuardOptions) {
    this.#options = options;
    const { raft } = options;
    if (raft.claim === undefined) return;
    this.#cluster = this.#committedCluster();
    core.awaitPeers(raft, core.lastIndex(raft) === 0);
    if (raft.configuration.incarnations !== undefined) options.directory.saveFormat(true);
  }

  /** Whether this release created the directory, and no leader has set a cluster version yet. */
  get isClusterNew(): boolean {
    const { raft, store } = this.#options;
    if (raft.claim === undefined || this.hasUpgradedDirectory) return false;
    return store.clusterVersion() === PROTOCOL_VERSION_MIN;
  }

  /** Whether an older release created this directory or that of a peer. */
  get hasUpgradedDirectory(): boolean {
    return (
      this.#own.isUpgraded || [...this.#introductions.values()].some((peer) => peer.isUpgraded)
    );
  }

  /** Returns this member's introduction to a peer. */
  introduce(peer: NodeId): Introduction {
    return introductionTo(peer, this.#options.raft, this.#own);
  }

  /** Handles a peer's introduction (Introducer). @throws KvorumError to refuse the connection */
  handleIntroduction(peer: NodeId, sent: Introduction | undefined, isDialled: boolean): void {
    const introduction = sent ?? NOT_INTRODUCED;
    const { raft, transport, onChanged } = this.#options;
    const own = this.introduce(peer);
    const isReplacement = !own.isRejoining && revealsReplacement(own, introduction);
    // A sole member that has campaigned is founding another cluster, and would readmit itself.
    const isFounding = isReplacement && this.#isAlone && raft.term > 0;
    if (isFounding || areForeign(own, introduction)) throw this.#rejectForeign(peer, introduction);
    const known = this.#introductions.get(peer) ?? introduction;
    if (known.incarnation !== introduction.incarnation) {
      // The member is the process that answers at its address.
      const reason = `another process with a different data directory is running as node ${peer}`;
      const error = new KvorumError(ErrorCode.AlreadyConnected, reason);
      if (isDialled) transport.disconnect((id) => id === peer, error);
      else if (transport.probe(peer)) throw error;
    }
    this.#remember(peer, introduction);
    core.setDirectoryClaim(raft, peer, introduction);
    if (isReplacement) this.#setIncarnation({ ...this.#own, isRejoining: true });
    onChanged();
  }

  /**
   * Handles a peer that belongs to a cluster restored from the same member list.
   *
   * @returns whether this member is empty, and so a lost member of that cluster
   */
  handleRestoredPeer(): boolean {
    const { raft } = this.#options;
    if (raft.claim === undefined || core.lastIndex(raft) > 0) return false;
    if (!this.#own.isRejoining) this.#setIncarnation({ ...this.#own, isRejoining: true });
    return true;
  }

  /** Handles a Raft event, before the Ready that contains it is processed. */
  handleRaftEvent(event: RaftEvent): void {
    const { raft, directory } = this.#options;
    if (event.kind === 'configuration') {
      if (event.of.incarnations !== undefined) directory.saveFormat(true);
      for (const [peer, introduction] of this.#introductions)
        core.setDirectoryClaim(raft, peer, introduction);
    } else if (event.kind === 'rolled-back') {
      if (event.incarnation === (raft.claim?.incarnation ?? NO_INCARNATION)) this.#renew(event);
    }
  }

  /** Lets a member with an empty log campaign once every peer had the chance to object. */
  checkPeers(): void {
    const { raft, transport } = this.#options;
    if (!raft.isAwaitingPeers) return;
    if (raft.leader !== NO_NODE || transport.haveAllBeenTried()) core.awaitPeers(raft, false);
  }

  /** Runs the periodic checks. */
  tick(nowMs: number): void {
    const { raft } = this.#options;
    if (raft.isDiverged) this.#watchLeader(nowMs);
    if (raft.claim === undefined) return;
    this.#logAdmission();
    if (this.#own.isRejoining && this.#hasRejoined()) {
      this.#setIncarnation({ ...this.#own, isRejoining: false });
    }
    if (this.#cluster !== this.#committedCluster()) this.#announceCluster();
  }

  get #own(): OwnIncarnation {
    return this.#options.directory.incarnation() ?? NOT_INTRODUCED;
  }

  get #isAlone(): boolean {
    const { progress, id } = this.#options.raft;
    return progress.size === 1 && progress.has(id);
  }

  #committedCluster(): number {
    return committedConfiguration(this.#options.raft).incarnations?.cluster ?? NO_INCARNATION;
  }

  #remember(peer: NodeId, introduction: Introduction): void {
    if (this.#introductions.size >= INTRODUCTIONS_MAX) {
      const { progress } = this.#options.raft;
      for (const id of this.#introductions.keys())
        if (!progress.has(id)) this.#introductions.delete(id);
    }
    this.#introductions.set(peer, introduction);
  }

  #setIncarnation(own: OwnIncarnation): void {
    const { raft, directory, transport, onFatal } = this.#options;
    const isSame = own.incarnation === this.#own.incarnation;
    try {
      directory.saveIncarnation(own);
    } catch (cause) {
      return onFatal(cause);
    }
    core.setDirectoryClaim(raft, raft.id, own);
    this.#logAdmission();
    if (isSame) return transport.introduce();
    const reason = `node ${raft.id} has a new incarnation`;
    transport.disconnect(() => true, new KvorumError(ErrorCode.AlreadyConnected, reason));
  }

  /** A rolled-back log is a valid prefix of the leader's, so the member keeps its data. */
  #renew({ from, index }: RaftEvent & { kind: 'rolled-back' }): void {
    const { raft, directory, random, log, onFatal } = this.#options;
    const leader = this.#introductions.get(from) ?? NOT_INTRODUCED;
    if (raft.claim === undefined || leader.incarnation === NO_INCARNATION) {
      const what = `the log lacks entry ${index}, which this member acknowledged to node ${from}`;
      const remedy = 'upgrade all members, or remove this member and add it again';
      return onFatal(
        new NodeFault(FaultKind.LogRolledBack, what, { path: directory.path, remedy }),
      );
    }
    log.warn('data directory was rolled back', {
      leader: from,
      acknowledgedIndex: index,
      lastIndex: core.lastIndex(raft),
    });
    this.#setIncarnation(generateReplacement(random));
  }

  #hasRejoined(): boolean {
    const { raft } = this.#options;
    const committed = committedConfiguration(raft);
    if (committed.incarnations !== undefined) return core.isAdmitted(committed, raft.id, this.#own);
    // A cluster without incarnations admits nobody. Catching up is the best that can be done.
    const isLeaderWithout = this.#introductions.get(raft.leader)?.cluster === NO_INCARNATION;
    return isLeaderWithout && core.hasCommittedInTerm(raft);
  }

  /** Peers that connected before this member had a cluster have not been checked against it. */
  #announceCluster(): void {
    const { transport } = this.#options;
    this.#cluster = this.#committedCluster();
    const isForeign = (id: NodeId): boolean =>
      areForeign(this.introduce(id), this.#introductions.get(id) ?? NOT_INTRODUCED);
    const error = new KvorumError(ErrorCode.ClusterMismatch, `the two nodes ${FOREIGN_REASON}`);
    transport.disconnect(isForeign, error);
    transport.introduce();
  }

  #rejectForeign(peer: NodeId, introduction: Introduction): KvorumError {
    const { raft, store, onDiscard } = this.#options;
    // The first member of a cluster that grew from one node founds a new cluster when it is wiped.
    if (this.#isAlone && store.revision() <= 1 && introduction.recorded !== NO_INCARNATION) {
      onDiscard(`node ${peer} belongs to an older cluster of which this node is a member`);
    }
    const reason = `nodes ${peer} and ${raft.id} ${FOREIGN_REASON}`;
    return new KvorumError(ErrorCode.ClusterMismatch, reason);
  }

  #watchLeader(nowMs: number): void {
    const { raft, onDiscard } = this.#options;
    const { electionTicks } = raft.settings;
    if (raft.leader === NO_NODE || raft.silentTicks >= electionTicks) {
      this.#divergedUnder = undefined;
    } else if (this.#divergedUnder?.term !== raft.term) {
      this.#divergedUnder = { term: raft.term, sinceMs: nowMs };
    } else if (nowMs - this.#divergedUnder.sinceMs >= DIVERGED_TIMEOUTS * electionTicks * TICK_MS) {
      onDiscard(`the leader, node ${raft.leader}, lacks entries that this member has committed`);
    }
  }

  #logAdmission(): void {
    const { raft, log } = this.#options;
    const isAdmitted = core.isSelfAdmitted(raft) && !this.#own.isRejoining;
    if (isAdmitted !== this.#isAdmitted) {
      this.#isAdmitted = isAdmitted;
      this.#isWaitReported = false;
      if (isAdmitted) log.info('readmitted to the cluster', {});
      else log.warn('rejoining the cluster without a vote', { reason: REJOIN_REASON });
    }
    const isWaiting = raft.silentTicks >= WAIT_REPORT_TIMEOUTS * raft.settings.electionTicks;
    if (isAdmitted || !isWaiting || this.#isWaitReported) return;
    this.#isWaitReported = true;
    log.error('waiting for readmission', { reason: WAIT_REASON, remedy: WAIT_REMEDY });
  }
}

const REJOIN_REASON =
  'the data directory is new or was rolled back, and may lack votes and entries';

const WAIT_REASON = 'no leader: only a majority without this member can readmit it';

const WAIT_REMEDY =
  'start the other members. If a majority has lost its data, start the survivor with ' +
  '--force-new-cluster, restore a backup, or stop all members and empty all data directories';
