/**
 * Checks every peer connection before it carries Raft messages. Raft assumes that no member loses
 * its disk, so the handshake includes an introduction: the sender's incarnation (the id of its data
 * directory), its history (which cluster's log it holds) and its commit position. The fields are in
 * include/incarnation.ts, the rules in docs/internals/recovery.md, and terms such as force and born
 * id in docs/concepts/glossary.md.
 *
 *   The introduction shows                 This member
 *   another history                        refuses the peer, and may stop (meeting.ts)
 *   this member's removal                  exits
 *   an earlier directory of this member    rejoins: it has no vote until the leader admits it
 *   committed entries that it lacks        does not lead, or stops as rolled back (positions.ts)
 *
 * Invariant: all open connections to and from a peer lead to the one directory that the Raft core
 * has recorded for that peer, in this member's history. A member with a conflict has none.
 */

import type { Log } from '../../../include/log.ts';
import {
  type Conflict,
  ConflictKind,
  type Introduction,
  NO_INCARNATION,
  type NodeId,
  type RaftEvent,
  Relation,
} from '../../../include/node.ts';
import { ErrorCode, KvorumError, PROTOCOL_VERSION_MIN } from '../../../include/rpc.ts';
import { assert } from '../../base/assert.ts';
import type { Random } from '../../base/random.ts';
import type { Store } from '../../kvstore/store.ts';
import { isAlone, isMember } from '../../model/configuration.ts';
import type { Findings } from '../../rpc/connections/handshake.ts';
import { wasRemoved } from '../peers/roster.ts';
import type { Transport } from '../peers/transport.ts';
import * as core from '../raft/raft.ts';
import { foreignError, stoppedError } from './conflicts.ts';
import { committedConfiguration, reachesMajority } from './evidence.ts';
import {
  areForeign,
  arePositionsComparable,
  introductionTo,
  isUnusedRestore,
  revealsReplacement,
  shareHistory,
  showsData,
} from './introductions.ts';
import { isMistakenRestore, type MeetingHost, meetForeignNode } from './meeting.ts';
import {
  generateReplacement,
  type IncarnationStorage,
  type OwnIncarnation,
} from './own-incarnation.ts';
import { hasBypassedChange, Position, positionOf } from './positions.ts';
import type { TenureClock } from './tenure.ts';
import { areOfDifferentClusters, mustStopFor, mustWaitFor, type Votes } from './verdict.ts';
import { WAITS } from './waits.ts';

/** Election timeouts without a leader after which a member that is not admitted logs why. */
const WAIT_REPORT_TIMEOUTS = 3;

/** Maximum number of introductions kept before those of non-members are dropped. */
const INTRODUCTIONS_MAX = 256;

/** What an IncarnationGuard needs from its member. */
export type IncarnationGuardOptions = Omit<MeetingHost, 'stop' | 'isStarting'> & {
  readonly clusterId: bigint;
  readonly store: Pick<Store, 'clusterVersion'>;
  readonly transport: Transport;
  readonly tenure: Pick<TenureClock, 'current' | 'learn'>;
  readonly directory: IncarnationStorage & { readonly path: string };
  readonly random: Random;
  readonly log: Log;
  /** Called after the Raft core has learned of a directory, because it may have work to do. */
  readonly onChanged: () => void;
  readonly onFatal: (cause: unknown) => void;
};

/** A peer's last introduction, and whether its directory was empty at the first. */
type KnownPeer = Introduction & { readonly hasStartedEmpty: boolean };

/** Guards one member's connections. */
export class IncarnationGuard {
  readonly #options: IncarnationGuardOptions;
  readonly #peers: Map<NodeId, KnownPeer> = new Map();
  /** The peers for which hasUnusedRestore holds. */
  readonly #unusedRestores: Set<NodeId> = new Set();
  /** Judges a possible successor again, which answered while this member was starting. */
  #meetAgain: (() => void) | undefined;
  /** The history last announced to the peers. */
  #history = NO_INCARNATION;
  /** The state that was last logged. Only logging depends on this field and the next two. */
  #isAdmitted = true;
  /** The member rejoins only because it started late, and no peer knows of an earlier directory. */
  #isLate = false;
  #isWaitReported = false;

  constructor(options: IncarnationGuardOptions) {
    this.#options = options;
    const { raft, standing } = options;
    this.#history = standing.history;
    // A full disk may have kept the previous run from writing the format mark.
    if (raft.configuration.incarnations !== undefined) options.directory.saveFormat();
  }

  /**
   * Whether no known directory has been used without incarnations, and no leader has set a cluster
   * version yet. Members that have never connected are then assumed to run this release, so that
   * one that never starts cannot keep the cluster at the previous release's version.
   */
  get isClusterNew(): boolean {
    const hasVersion = this.#options.store.clusterVersion() !== PROTOCOL_VERSION_MIN;
    return !hasVersion && !this.hasUpgradedDirectory;
  }

  /** Whether this directory or that of a peer has been used without incarnations. */
  get hasUpgradedDirectory(): boolean {
    return this.#own.isUpgraded || [...this.#peers.values()].some((peer) => peer.isUpgraded);
  }

  /** Returns whether a peer's current directory had no data when this member first met it. */
  hasStartedEmpty(peer: NodeId): boolean {
    return this.#peers.get(peer)?.hasStartedEmpty ?? false;
  }

  /**
   * Returns whether a peer has answered with another restore that holds nothing later than this
   * member's. Neither gives way before one has a leader, so they must not wait for each other.
   */
  hasUnusedRestore(peer: NodeId): boolean {
    return this.#unusedRestores.has(peer);
  }

  /**
   * On the leader, returns whether a peer has neither shown nor acknowledged any entry. Unlike
   * hasStartedEmpty, this ends when the peer gets data.
   */
  isStillEmpty(peer: NodeId): boolean {
    const known = this.#peers.get(peer);
    if (known === undefined) return false;
    return !showsData(known) && this.#options.raft.progress.get(peer)?.match === 0;
  }

  /** Returns this member's introduction to a peer. */
  introduce(peer: NodeId): Introduction {
    const { raft, standing, clusterId } = this.#options;
    const ids = { clusterId, bornId: standing.bornId };
    const evidence = standing.evidenceFor(peer);
    const { current } = this.#options.tenure;
    const tenure = evidence.isStopped ? { ...current, workedMs: 0 } : current;
    return introductionTo(peer, raft, this.#own, { evidence, ids, tenure });
  }

  /** Keeps this member from beginning if a node of another, working cluster has dialled it. */
  noteCaller(peer: NodeId, theirs: Introduction, address: string): void {
    const { firstElection, standing } = this.#options;
    if (!firstElection.isBeginning || standing.conflict !== undefined) return;
    const own = this.introduce(peer);
    if (mustStopFor(own, theirs, this.#votes)) {
      this.#stop({ kind: ConflictKind.Rival, peer, history: theirs.cluster });
    } else if (mustWaitFor(own, theirs)) firstElection.holdBack(peer, address);
  }

  /**
   * Handles a peer's introduction (Introducer in src/rpc/connections/handshake.ts).
   *
   * @param isDialled this member dialled the peer. Only then is the peer known to run at the
   *   configured address, because any process can dial in under a member's id.
   * @throws KvorumError to refuse the connection
   */
  handleIntroduction(
    peer: NodeId,
    theirs: Introduction,
    isDialled: boolean,
    address: string,
  ): void {
    const { raft, standing, foreignNodes, onChanged } = this.#options;
    const own = this.introduce(peer);
    const isReplacement = !own.isRejoining && revealsReplacement(own, theirs);
    const { configuration } = raft;
    // isAlone also holds for a joining member that has no configuration yet.
    const isSole = isMember(configuration, raft.id) && isAlone(configuration, raft.id);
    // A wiped sole member that has campaigned is starting another cluster. If it merely rejoined,
    // it would readmit itself and serve reads from its empty store.
    const isFounding = isReplacement && isSole && raft.term > 0;
    if (isFounding || areForeign(own, theirs)) {
      if (!isDialled) this.noteCaller(peer, theirs, address);
      meetForeignNode(this.#host, own, theirs, { peer, isDialled, address, isInPlace: true });
      throw foreignError(peer, raft.id);
    }
    // A restored member may dial under its born id, which passes the handshake's cluster id check.
    if (areOfDifferentClusters(own, theirs)) throw foreignError(peer, raft.id);
    // The member itself answers at its address, so no foreign node occupies that any more.
    if (isDialled) foreignNodes.vacate(peer);

    // Only after the checks above: another history may have removed its own member with this id.
    this.#checkRemoval(own, theirs);
    // A forced member has not committed its removals while it waits for its peers. If it has no
    // history number, it would follow the old leader meanwhile, and mix the two logs.
    if (isSole && wasRemoved(configuration, peer)) throw foreignError(peer, raft.id);
    this.#checkSameDirectory(peer, theirs, isDialled);
    const isFirst = this.#remember(peer, theirs);
    // Only a first introduction shows a late start. A peer that was empty then got its data while
    // this member was running, as in a normal bootstrap.
    if (isReplacement || (isFirst && this.#isLateStarter(theirs))) {
      this.#isLate = !isReplacement;
      const error = this.#rejoinAs({ ...this.#own, isRejoining: true });
      // The peer that dialled has this member's earlier introduction, and would count its vote.
      if (!isDialled) throw error;
    }
    if (shareHistory(own, theirs)) this.#learnFrom(theirs);
    // Before any Raft message, so that a replaced cluster elects no leader meanwhile.
    this.#meetAgain?.();
    this.#meetAgain = undefined;
    this.#checkPosition(peer, own, theirs);
    if (standing.conflict !== undefined) throw stoppedError(raft.id);
    if (theirs.evidence.isStopped) throw stoppedError(peer);
    assert(!areForeign(own, theirs), 'Raft hears only from its own history', peer);
    const known = this.#peers.get(peer)?.incarnation;
    assert(known === theirs.incarnation, 'a connection leads to the known directory', peer);
    core.setDirectoryClaim(raft, peer, theirs);
    onChanged();
  }

  /**
   * Handles the introduction of a node that the handshake refuses anyway, for its node id or its
   * cluster id. Two histories can give one id to different machines, and would otherwise never
   * detect each other. Unlike handleIntroduction, this compares only histories and positions: the
   * node may not be `peer`, so its directory is not remembered, nor a reported removal accepted.
   * The position of a removed id is ignored, so that a removed member cannot stop this one.
   */
  compareHistories(
    peer: NodeId,
    theirs: Introduction,
    isDialled: boolean,
    address: string,
    findings: Findings = {},
  ): void {
    const { raft, onChanged } = this.#options;
    const own = this.introduce(peer);
    // Only a directory that an operator has forced or restored takes a member's place. An automatic
    // restore is nobody's choice, and a member that was added later may belong to a staging copy.
    const isInPlace = findings.isInPlace === true && theirs.evidence.isManual;
    const contact = { peer, isDialled, address, ...findings, isInPlace };
    if (isInPlace && this.#isStarting(peer)) {
      this.#meetAgain = () => this.compareHistories(peer, theirs, isDialled, address, findings);
    }
    if (isDialled && isUnusedRestore(own, theirs)) this.#unusedRestores.add(peer);
    else if (isDialled) this.#unusedRestores.delete(peer);
    if (!isDialled && !shareHistory(own, theirs)) this.noteCaller(peer, theirs, address);
    if (areForeign(own, theirs) || isMistakenRestore(this.#host, own, theirs))
      meetForeignNode(this.#host, own, theirs, contact);
    else if (!wasRemoved(raft.configuration, peer)) this.#checkPosition(peer, own, theirs);
    onChanged();
  }

  /**
   * Handles a peer that belongs to a cluster restored from the same member list.
   *
   * @returns whether this member is empty, and so a lost member of that cluster
   */
  handleRestoredPeer(): boolean {
    const { raft, directory, onFatal } = this.#options;
    if (core.lastIndex(raft) > 0) return false;
    try {
      // The restart sets aside what is at the path, which may by now be a volume with data.
      directory.checkInPlace();
    } catch (cause) {
      onFatal(cause);
      return false;
    }
    // With a vote, it could bootstrap a second cluster together with other wiped members.
    if (!this.#own.isRejoining) this.#rejoinAs({ ...this.#own, isRejoining: true });
    return true;
  }

  /** Handles a Raft event, before the Ready that contains it is processed. */
  handleRaftEvent(event: RaftEvent): void {
    const { raft, directory, standing } = this.#options;
    if (event.kind === 'configuration') {
      // Before the entry reaches the WAL, so that the mark covers every such entry.
      if (event.of.incarnations !== undefined) directory.saveFormat();
      // The core ignored the claim of a peer that connected before it was a member.
      for (const [peer, known] of this.#peers) core.setDirectoryClaim(raft, peer, known);
    } else if (event.kind === 'rolled-back') {
      // Several messages can report one rollback. Only the first must replace the incarnation.
      if (event.incarnation === raft.claim?.incarnation) this.#renew(event);
    } else if (event.kind === 'committed-conflict') {
      this.#stop({ kind: ConflictKind.Diverged, peer: event.from, history: standing.history });
    }
  }

  /** Runs the periodic checks. */
  tick(): void {
    const { raft, standing } = this.#options;
    if (standing.conflict !== undefined) return;
    // `isDiverged`: the member has left Raft, as it does when the write in #save fails.
    const isRecorded = raft.claim?.incarnation === this.#own.incarnation || raft.isDiverged;
    assert(isRecorded, 'a member runs under the incarnation that its directory records');
    if (this.#own.isRejoining && this.#hasRejoined()) this.#finishRejoining();
    this.#logAdmission();
    if (this.#history !== standing.history) this.#announceHistory();
    this.#recheckPositions();
  }

  get #host(): MeetingHost {
    return {
      ...this.#options,
      isStarting: this.#isStarting,
      stop: (conflict) => this.#stop(conflict),
    };
  }

  readonly #isStarting = (peer: NodeId): boolean =>
    this.#peers.size === 0 && !this.#options.transport.haveAllBeenTried(peer);

  get #own(): OwnIncarnation {
    return this.#options.standing.own;
  }

  get #votes(): Votes {
    const { raft, transport } = this.#options;
    if (reachesMajority(raft, [])) return 'own';
    return reachesMajority(raft, transport.peers()) ? 'peers' : 'too-few';
  }

  #learnFrom(peer: Introduction): void {
    this.#options.tenure.learn(peer);
    this.#options.standing.learnBornId(peer.ids.bornId);
  }

  /** @throws KvorumError MemberRemoved if either side has committed the other's removal */
  #checkRemoval(own: Introduction, { cluster, evidence }: Introduction): void {
    // A removal raises the generation (evidence.ts), so a peer without a higher one cannot know of
    // a removal that this member has missed. That test is skipped for a peer without a history
    // number. A stopped peer's configuration may be the wrong one.
    const isFurther = cluster === NO_INCARNATION || evidence.generation > own.evidence.generation;
    const isRemoved = evidence.relation === Relation.Removed && isFurther && !evidence.isStopped;
    if (isRemoved) this.#options.onRemoved();
    const isPeerRemoved = own.evidence.relation === Relation.Removed && !own.evidence.isStopped;
    if (isRemoved || isPeerRemoved) throw new KvorumError(ErrorCode.MemberRemoved);
  }

  /** Of two processes that claim one id, the member is the one that answers at its address. */
  #checkSameDirectory(peer: NodeId, { incarnation }: Introduction, isDialled: boolean): void {
    const { transport } = this.#options;
    if ((this.#peers.get(peer)?.incarnation ?? incarnation) === incarnation) return;
    const reason = `another process with a different data directory is running as node ${peer}`;
    const error = new KvorumError(ErrorCode.AlreadyConnected, reason);
    if (isDialled) transport.disconnect((id) => id === peer, error);
    // The probe pings the known process. If that has died, a later attempt of this one succeeds.
    else if (transport.probe(peer)) throw error;
  }

  /**
   * Returns whether this is an empty initial member of a cluster that already has data. It cannot
   * prove that it never ran, so it must rejoin like a wiped one, which may have voted before. A
   * member that was added later is not in its own configuration yet, and its join is that proof.
   * A directory that the peer has recorded need not rejoin: the cluster already knows it.
   */
  #isLateStarter(theirs: Introduction): boolean {
    const { raft } = this.#options;
    const { incarnation, isRejoining } = this.#own;
    const isEmpty = core.lastIndex(raft) === 0 && isMember(raft.configuration, raft.id);
    return isEmpty && !isRejoining && showsData(theirs) && theirs.recorded !== incarnation;
  }

  /** Acts on the committed position of a peer of this member's own history. */
  #checkPosition(peer: NodeId, own: Introduction, theirs: Introduction): void {
    if (!arePositionsComparable(own, theirs)) return;
    const { raft, standing } = this.#options;
    const { cluster: history, evidence } = theirs;
    const position = positionOf(raft, evidence);
    if (position === Position.RolledBack) {
      return this.#stop({ kind: ConflictKind.RolledBack, peer, history });
    }
    if (position === Position.Ahead) return;
    // Without a shared history number, the peer's position counts only if this member has missed a
    // change of the members (Behind). If this member then led, it would commit past that change,
    // and have to stop as rolled back.
    if (position === Position.Level && !shareHistory(own, theirs)) return;
    // The floor (raft/floor.ts) keeps rolled-back members from electing a leader that lacks what
    // the peer has committed.
    core.raiseFloor(raft, evidence.commitIndex, evidence.commitTerm);
    if (position === Position.Behind) standing.awaitIndex(evidence.commitIndex);
  }

  /**
   * Stops this member if it has committed past a change of the members that a peer has shown. At
   * the handshake, a rolled-back member can look like one that only lags.
   */
  #recheckPositions(): void {
    for (const [peer, known] of this.#peers) {
      if (!hasBypassedChange(this.#options.raft, known.evidence)) continue;
      if (!arePositionsComparable(this.introduce(peer), known)) continue;
      return this.#stop({ kind: ConflictKind.RolledBack, peer, history: known.cluster });
    }
  }

  #stop(conflict: Conflict): void {
    const { raft, standing, transport, onChanged } = this.#options;
    standing.stop(conflict);
    transport.disconnect(() => true, stoppedError(raft.id));
    onChanged();
  }

  /** Keeps a peer's introduction. Returns whether it is the first from that directory. */
  #remember(peer: NodeId, theirs: Introduction): boolean {
    if (this.#peers.size >= INTRODUCTIONS_MAX) {
      const { progress } = this.#options.raft;
      for (const id of this.#peers.keys()) if (!progress.has(id)) this.#peers.delete(id);
    }
    assert(this.#peers.size < INTRODUCTIONS_MAX, 'the introductions are bounded', this.#peers.size);
    const known = this.#peers.get(peer);
    const isFirst = known?.incarnation !== theirs.incarnation;
    const hasStartedEmpty = isFirst ? !showsData(theirs) : known.hasStartedEmpty;
    this.#peers.set(peer, { ...theirs, hasStartedEmpty });
    return isFirst;
  }

  #save(own: OwnIncarnation): void {
    const { raft, directory, onFatal } = this.#options;
    try {
      directory.saveIncarnation(own);
    } catch (cause) {
      // The member must not go on under an incarnation that its directory does not record.
      core.withdraw(raft);
      return onFatal(cause);
    }
    core.setDirectoryClaim(raft, raft.id, own);
  }

  /** Clears the rejoining flag, and tells the peers. Unlike #save, it survives a failed write. */
  #finishRejoining(): void {
    const { raft, directory, transport } = this.#options;
    const own = { ...this.#own, isRejoining: false };
    try {
      directory.saveIncarnation(own);
    } catch {
      // The file keeps the same incarnation, so a full disk only delays this until a later tick.
      return;
    }
    core.setDirectoryClaim(raft, raft.id, own);
    transport.introduce();
  }

  /**
   * Gives up this directory's vote, and disconnects, so that every peer learns of it.
   *
   * @returns the error with which the connections were closed
   */
  #rejoinAs(own: OwnIncarnation): KvorumError {
    const { raft, standing, transport } = this.#options;
    assert(own.isRejoining, 'a directory that rejoins says so', raft.id);
    this.#save(own);
    standing.awaitAdmission();
    this.#logAdmission();
    const reason = `node ${raft.id} has a new incarnation`;
    const error = new KvorumError(ErrorCode.AlreadyConnected, reason);
    transport.disconnect(() => true, error);
    return error;
  }

  /**
   * Rejoins under a new incarnation, because the log lacks an entry that this member acknowledged.
   * The directory may have forgotten votes too. It keeps its data, which the leader brings up to
   * date as for any follower.
   */
  #renew({ from, index }: RaftEvent & { kind: 'rolled-back' }): void {
    const { raft, random, log } = this.#options;
    log.warn('data directory was rolled back', {
      leader: from,
      acknowledgedIndex: index,
      lastIndex: core.lastIndex(raft),
    });
    this.#isLate = false;
    this.#rejoinAs(generateReplacement(random));
    assert(raft.isDiverged || !core.isSelfAdmitted(raft), 'a rolled-back directory has no vote');
  }

  /** Returns whether the admission is committed. Reads wait until it is applied (standing.ts). */
  #hasRejoined(): boolean {
    const { raft } = this.#options;
    // An admission that is not committed may still be overwritten.
    const committed = committedConfiguration(raft);
    return committed.incarnations !== undefined && core.isAdmitted(committed, raft.id, this.#own);
  }

  /**
   * Sends the peers this member's changed history number, and disconnects those that it shows to be
   * foreign. Their handshakes were checked against the previous number, or against none.
   */
  #announceHistory(): void {
    const { raft, standing, transport } = this.#options;
    this.#history = standing.history;
    // A logged downgrade to 0.2 has removed the number, and a leader generates another. The flag
    // keeps members that differ only in that number from refusing each other (areForeign).
    if (this.#history === NO_INCARNATION) this.#save({ ...this.#own, isUpgraded: true });
    for (const [peer, known] of this.#peers) {
      const own = this.introduce(peer);
      if (shareHistory(own, known)) this.#learnFrom(known);
      if (!areForeign(own, known)) continue;
      transport.disconnect((id) => id === peer, foreignError(peer, raft.id));
    }
    transport.introduce();
  }

  #logAdmission(): void {
    const { raft, log } = this.#options;
    const isAdmitted = core.isSelfAdmitted(raft) && !this.#own.isRejoining;
    if (isAdmitted !== this.#isAdmitted) {
      this.#isAdmitted = isAdmitted;
      this.#isWaitReported = false;
      if (this.#isLate)
        log.info(isAdmitted ? 'admitted to the cluster' : 'joining the cluster', {});
      else if (isAdmitted) log.info('readmitted to the cluster', {});
      else log.warn('rejoining the cluster without a vote', { reason: REJOIN_REASON });
    }
    const isWaiting = raft.silentTicks >= WAIT_REPORT_TIMEOUTS * raft.settings.electionTicks;
    if (isAdmitted || !isWaiting || this.#isWaitReported) return;
    this.#isWaitReported = true;
    log.error('waiting for readmission', WAITS.readmission);
  }
}

const REJOIN_REASON =
  'the data directory is new, lost its WAL or was rolled back, and may lack votes and entries';
