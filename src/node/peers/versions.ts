/**
 * Manages the cluster version: the lowest protocol version among the members, as determined by the
 * leader and recorded in the log. The leader proposes no command that needs a newer version,
 * because a member might not support it.
 *
 * Only a downgrade (include/downgrade.ts) lowers the version, with effect from its position in the
 * log. Otherwise a member that is older than the cluster version is refused by its peers, and does
 * not start from a directory that has recorded a newer version.
 */

import {
  AuthAction,
  DowngradeAction,
  type DowngradeRequest,
  type KeySpan,
  OLD_KEY_BYTES_MAX,
  OpKind,
  type TxnRequest,
} from '../../../include/kvstore.ts';
import {
  DEADLINE_CHECK_MS,
  EntryType,
  type LogIndex,
  type NodeId,
  Role,
} from '../../../include/node.ts';
import { MINOR_RELEASES } from '../../../include/release.ts';
import {
  type Command,
  ErrorCode,
  type Feature,
  FrameType,
  type InternalCommand,
  type LoggedCommand,
  sinceVersion,
} from '../../../include/rpc.ts';
import type { Clock } from '../../base/clock.ts';
import type { Store } from '../../kvstore/store.ts';
import { decodeCommand } from '../../rpc/codecs/command.ts';
import * as core from '../raft/raft.ts';
import { unwrapCommand } from '../state-machine/unwrap-command.ts';
import type { Transport } from './transport.ts';

/** The version that every release supports. Most commands need no more, and skip the checks. */
const OLDEST_VERSION = MINOR_RELEASES[0]!.protocolVersion;

/** What Versions needs from its member. */
export type VersionsOptions = {
  readonly raft: core.Raft;
  readonly store: Pick<Store, 'applied' | 'clusterVersion' | 'isDowngrading'>;
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly transport: Pick<Transport, 'versionOf'>;
  /** This member's protocol version. */
  readonly protocolVersion: number;
  /** Proposes an internal command. */
  readonly propose: (command: LoggedCommand) => void;
};

/** Tracks the members' protocol versions, and raises the cluster version on the leader. */
export class Versions {
  readonly #options: VersionsOptions;
  #checkedMs = Number.NEGATIVE_INFINITY;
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
    if (raft.role !== Role.Leader || protocolVersion <= store.clusterVersion()) return;
    const nowMs = clock.nowMs();
    if (nowMs - this.#checkedMs < DEADLINE_CHECK_MS) return;
    this.#checkedMs = nowMs;
    if (!store.isDowngrading()) this.#tryRaise(store.clusterVersion() + 1);
  }

  /**
   * Returns whether the leader may propose a command. If the command needs a newer version that all
   * members now support, first proposes raising the cluster version. During a downgrade, only the
   * command that cancels the downgrade may raise it.
   */
  admits(command: LoggedCommand): boolean {
    const wanted = versionOfCommand(command);
    if (wanted <= OLDEST_VERSION) return true;
    const write = unwrapCommand(command);
    const isCancel =
      write.type === FrameType.Downgrade && write.body.action === DowngradeAction.Cancel;
    const next = Math.max(wanted, this.#options.store.clusterVersion() + 1);
    if (isCancel && this.#tryRaise(next)) return true;
    // `checkDowngrade` sees only a downgrade that has been applied.
    if (write.type === FrameType.Downgrade && this.#pendingTarget() !== undefined) return false;
    return this.#admitsVersion(wanted);
  }

  /** Like `admits`, for a feature that is not a command. */
  admitsFeature(feature: Feature): boolean {
    return this.#admitsVersion(sinceVersion(feature));
  }

  #admitsVersion(wanted: number): boolean {
    const { store } = this.#options;
    if (wanted <= store.clusterVersion()) return wanted <= (this.#pendingTarget() ?? wanted);
    return !store.isDowngrading() && this.#tryRaise(wanted);
  }

  /**
   * Returns the error that rejects a downgrade request before it is proposed, or 0.
   *
   * Cancel is never rejected. Clients retry it, and the leader may lack the downgrade marker: a
   * member loses it if it installs a snapshot while it runs 0.2, and a new member never had it.
   */
  checkDowngrade({ action }: DowngradeRequest): ErrorCode | 0 {
    if (action === DowngradeAction.Cancel) return 0;
    return this.#options.store.isDowngrading() ? ErrorCode.DowngradeUnderWay : 0;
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

/** Returns the protocol version that a member needs to apply a logged command. */
export function versionOfCommand(command: LoggedCommand): number {
  const envelopeVersion = command.type === FrameType.As ? sinceVersion(FrameType.As) : 1;
  const write = unwrapCommand(command);
  return Math.max(
    envelopeVersion,
    sinceVersion(write.type),
    hasLongKey(write) ? sinceVersion('long-keys') : 1,
  );
}

/** Bounds of a range may be one byte longer than any key. */
const OLD_BOUND_BYTES_MAX = OLD_KEY_BYTES_MAX + 1;

/** Returns whether any key or range bound of a write is longer than older members accept. */
function hasLongKey(write: Command | InternalCommand): boolean {
  switch (write.type) {
    case FrameType.Put:
      return write.body.key.length > OLD_KEY_BYTES_MAX;
    case FrameType.DeleteRange:
      return isLongSpan(write.body);
    case FrameType.Txn:
      return isLongTxn(write.body);
    case FrameType.Auth:
      return (
        write.body.action === AuthAction.RoleGrantPermission && isLongSpan(write.body.permission)
      );
    default:
      return false;
  }
}

function isLongSpan({ key, rangeEnd }: KeySpan): boolean {
  return Math.max(key.length, rangeEnd.length) > OLD_BOUND_BYTES_MAX;
}

function isLongTxn({ compares, success, failure }: TxnRequest): boolean {
  if (compares.some(isLongSpan)) return true;
  return [success, failure].some((ops) =>
    ops.some((op) => {
      if (op.kind === OpKind.Txn) return isLongTxn(op.request);
      if (op.kind === OpKind.Put) return op.request.key.length > OLD_KEY_BYTES_MAX;
      return isLongSpan(op.request);
    }),
  );
}
