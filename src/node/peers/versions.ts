/**
 * Manages the cluster version: the lowest protocol version among the members, as determined by the
 * leader and recorded in the log. The leader proposes no command that needs a newer version,
 * because a member might not support it.
 *
 * Only a downgrade (include/downgrade.ts) lowers the version, with effect from its position in the
 * log. Otherwise a member that is older than the cluster version is refused by its peers, and does
 * not start from a directory that has recorded a newer version.
 *
 * Old data can have a version below WIRE_VERSION_MIN. No member below that can connect, so the
 * leader raises the version to it without waiting for absent members, which also ends a downgrade
 * to such a release. It must do so through the log: the version is hashed and selects the rules by
 * which entries are applied (kvstore/records/replay-rules.ts), and members have applied different
 * amounts.
 *
 * Invariant: every command that this leader proposes is applied at WIRE_VERSION_MIN or above.
 */

import { DowngradeAction, type DowngradeRequest } from '../../../include/kvstore.ts';
import {
  DEADLINE_CHECK_MS,
  EntryType,
  type LogIndex,
  type NodeId,
  Role,
} from '../../../include/node.ts';
import {
  ErrorCode,
  type Feature,
  FrameType,
  type LoggedCommand,
  supports,
  WIRE_VERSION_MIN,
} from '../../../include/rpc.ts';
import type { Clock } from '../../base/clock.ts';
import type { Store } from '../../kvstore/store.ts';
import { decodeCommand } from '../../rpc/codecs/command.ts';
import * as core from '../raft/raft.ts';
import { unwrapCommand } from '../state-machine/unwrap-command.ts';
import type { Transport } from './transport.ts';

/** What Versions needs from its member. */
export type VersionsOptions = {
  readonly raft: core.Raft;
  readonly store: Pick<Store, 'applied' | 'clusterVersion' | 'isDowngrading'>;
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly transport: Pick<Transport, 'versionOf'>;
  /** This member's protocol version. */
  readonly protocolVersion: number;
  /** Proposes an internal command, and returns whether Raft accepted it. */
  readonly propose: (command: LoggedCommand) => boolean;
};

/** Tracks the members' protocol versions, and raises the cluster version on the leader. */
export class Versions {
  readonly #options: VersionsOptions;
  #checkedMs = Number.NEGATIVE_INFINITY;
  /** The last term in which `raiseToFloor` has succeeded. */
  #flooredTerm = -1;
  /** The last downgrade entry found. The next two fields give the index and term of the search. */
  #downgrade: { readonly index: LogIndex; readonly target: number } | undefined;
  #searchedIndex: LogIndex = 0;
  #searchedTerm = 0;

  constructor(options: VersionsOptions) {
    this.#options = options;
  }

  /** On the leader, periodically raises the cluster version if all members support a newer one. */
  tick(): void {
    const { raft, store, clock, protocolVersion } = this.#options;
    if (raft.role !== Role.Leader || !this.raiseToFloor()) return;
    if (protocolVersion <= store.clusterVersion()) return;
    const nowMs = clock.nowMs();
    if (nowMs - this.#checkedMs < DEADLINE_CHECK_MS) return;
    this.#checkedMs = nowMs;
    if (!this.#isDowngrading())
      this.#tryRaise(Math.max(store.clusterVersion(), WIRE_VERSION_MIN) + 1);
  }

  /**
   * On the leader, proposes WIRE_VERSION_MIN or a later version if the log would otherwise end
   * below it. Returns false if Raft rejected that entry, as it does during a leadership transfer.
   */
  raiseToFloor(): boolean {
    const { raft, store, clock, propose } = this.#options;
    if (raft.term === this.#flooredTerm) return true;
    const target = this.#pendingTarget();
    if (Math.min(store.clusterVersion(), target ?? Number.POSITIVE_INFINITY) < WIRE_VERSION_MIN) {
      // A later version would end an unapplied downgrade to the previous release.
      const lowest = target === undefined ? this.#lowest() : 0;
      const version = Math.max(WIRE_VERSION_MIN, lowest);
      if (!propose({ type: FrameType.ClusterVersion, body: { version } })) return false;
      this.#checkedMs = clock.nowMs();
    }
    this.#flooredTerm = raft.term;
    return true;
  }

  /**
   * Returns whether the leader may propose a command. During a downgrade, only the command that
   * cancels it may raise the cluster version.
   */
  admits(command: LoggedCommand): boolean {
    // If Raft rejects that entry, it rejects the command too.
    this.raiseToFloor();
    const write = unwrapCommand(command);
    if (write.type === FrameType.AlarmSet && write.body.isAutomatic) return this.#has('room');
    if (write.type !== FrameType.Downgrade) return true;
    const isCancel = write.body.action === DowngradeAction.Cancel;
    if (isCancel && this.#tryRaise(this.#options.store.clusterVersion() + 1)) return true;
    // `checkDowngrade` sees only a downgrade that has been applied.
    return this.#pendingTarget() === undefined;
  }

  /**
   * Returns the error that rejects a downgrade request before it is proposed, or 0. Applying the
   * entry accepts any earlier release, because a logged downgrade must replay as it first did.
   *
   * Cancel is never rejected. Clients retry it, and a new member that leads lacks the downgrade
   * marker.
   */
  checkDowngrade({ action, version }: DowngradeRequest): ErrorCode | 0 {
    if (action === DowngradeAction.Cancel) return 0;
    if (this.#options.store.isDowngrading()) return ErrorCode.DowngradeUnderWay;
    return version < WIRE_VERSION_MIN ? ErrorCode.DowngradeTargetInvalid : 0;
  }

  /** Returns whether the next entry will be applied at a version that has a feature. */
  #has(feature: Feature): boolean {
    return supports(this.#pendingTarget() ?? this.#options.store.clusterVersion(), feature);
  }

  /** Returns whether a downgrade is in force, or is in the log and not applied yet. */
  #isDowngrading(): boolean {
    return this.#options.store.isDowngrading() || this.#pendingTarget() !== undefined;
  }

  /** Returns whether all members support a version, and if so proposes the new cluster version. */
  #tryRaise(wanted: number): boolean {
    const version = this.#lowest();
    if (version < wanted) return false;
    this.#options.propose({ type: FrameType.ClusterVersion, body: { version } });
    return true;
  }

  /** Returns the target of an unapplied downgrade in the log, even one from another leader. */
  #pendingTarget(): number | undefined {
    const { raft, store } = this.#options;
    // The searched part of the log may have been overwritten if the term has changed.
    if (raft.term !== this.#searchedTerm) {
      this.#downgrade = undefined;
      this.#searchedIndex = 0;
      this.#searchedTerm = raft.term;
    }
    const applied = store.applied().index;
    const last = core.lastIndex(raft);
    for (let at = Math.max(this.#searchedIndex, applied) + 1; at <= last; at += 1) {
      const { type, data } = core.entryOf(raft, at);
      const target = type === EntryType.Command ? targetOfDowngrade(data) : undefined;
      if (target !== undefined) this.#downgrade = { index: at, target };
    }
    this.#searchedIndex = last;
    const { index = 0, target } = this.#downgrade ?? {};
    return index > applied && index <= last ? target : undefined;
  }

  /** Returns the lowest protocol version of all members, or 0 while any is unknown. */
  #lowest(): number {
    const { raft, transport, protocolVersion } = this.#options;
    const { voters, outgoing, learners } = raft.configuration;
    const versionOf = (id: NodeId): number =>
      id === raft.id ? protocolVersion : transport.versionOf(id);
    return Math.min(...[...voters, ...outgoing, ...learners].map(versionOf));
  }
}

/** Bytes of a logged downgrade: its type, action and version. An As envelope comes before them. */
const DOWNGRADE_BYTES = 4;

/** Returns the target version if a logged command enables a downgrade. */
function targetOfDowngrade(data: Buffer): number | undefined {
  if (data[data.length - DOWNGRADE_BYTES] !== FrameType.Downgrade) return undefined;
  const write = unwrapCommand(decodeCommand(data));
  if (write.type !== FrameType.Downgrade) return undefined;
  return write.body.action === DowngradeAction.Enable ? write.body.version : undefined;
}
