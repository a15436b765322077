/**
 * The version of a cluster: the lowest of its members', as the leader found it and the log has it.
 * What is newer than that is not put into the log, since a member might not know it.
 *
 * It falls by a downgrade alone (include/downgrade.ts), which is in force from where it stands in
 * the log. Otherwise a member that is older than its cluster is refused, and does not start from a
 * directory that has seen a newer one.
 */

import {
  DowngradeAction,
  type DowngradeRequest,
  LONG_KEYS_VERSION,
} from '../../../include/kvstore.ts';
import {
  DEADLINE_CHECK_MS,
  EntryType,
  type LogIndex,
  type NodeId,
  Role,
} from '../../../include/node.ts';
import { MINOR_RELEASES } from '../../../include/release.ts';
import { ErrorCode, FrameType, type LoggedCommand, sinceVersion } from '../../../include/rpc.ts';
import type { Clock } from '../../clock.ts';
import type { Store } from '../../kvstore/store.ts';
import { writeOf } from '../applying/write-of.ts';
import * as core from '../raft/raft.ts';
import { hasLongKey } from './long-keys.ts';
import type { Transport } from './transport.ts';

/** What every release knows: most commands are looked at no further. */
const OLDEST_VERSION = MINOR_RELEASES[0]!.protocolVersion;

/** What a member lends. */
export type VersionsOptions = {
  readonly raft: core.Raft;
  readonly store: Pick<Store, 'applied' | 'clusterVersion' | 'isDowngrading'>;
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly transport: Pick<Transport, 'versionOf'>;
  /** What this member speaks. */
  readonly protocolVersion: number;
  /** Puts a command of the leader's own into the log. */
  readonly propose: (command: LoggedCommand) => void;
};

/** The versions of a cluster's members, as one of them sees them. */
export class Versions {
  readonly #options: VersionsOptions;
  #lookedMs = Number.NEGATIVE_INFINITY;
  /** The last downgrade that was found in the log, and up to where it was looked for, in a term. */
  #downgradeIndex: LogIndex = 0;
  #searchedIndex: LogIndex = 0;
  #searchedTerm = 0;

  constructor(options: VersionsOptions) {
    this.#options = options;
  }

  /** Now and then a leader looks whether all members are newer than the cluster. */
  tick(): void {
    const { raft, store, clock, protocolVersion } = this.#options;
    if (raft.role !== Role.Leader || protocolVersion <= store.clusterVersion()) return;
    const nowMs = clock.nowMs();
    if (nowMs - this.#lookedMs < DEADLINE_CHECK_MS) return;
    this.#lookedMs = nowMs;
    if (!store.isDowngrading()) this.#reaches(store.clusterVersion() + 1);
  }

  /**
   * Whether the leader may put a command into its log. If all members know it by now, the cluster's
   * version is raised in the entry before, unless it is going back: then only the end of that may
   * raise it.
   */
  admits(command: LoggedCommand): boolean {
    const wanted = versionOfCommand(command);
    if (wanted <= OLDEST_VERSION) return true;
    const write = writeOf(command);
    const isEnd =
      write.type === FrameType.Downgrade && write.body.action === DowngradeAction.Cancel;
    const next = Math.max(wanted, this.#options.store.clusterVersion() + 1);
    return (isEnd && this.#reaches(next)) || this.admitsVersion(wanted);
  }

  /** The same of whatever came with a version. */
  admitsVersion(wanted: number): boolean {
    const { store } = this.#options;
    if (wanted <= store.clusterVersion()) return !this.#isAboutToFall();
    return !store.isDowngrading() && this.#reaches(wanted);
  }

  /**
   * Returns the error that rejects a downgrade request before it is proposed, or 0.
   *
   * Cancel is never rejected. Clients retry it, and the leader may lack the downgrade marker: a
   * member loses it if it installs a snapshot while it runs 0.2, and a new member never had it.
   */
  refusalOf({ action }: DowngradeRequest): ErrorCode | 0 {
    if (action === DowngradeAction.Cancel) return 0;
    return this.#options.store.isDowngrading() ? ErrorCode.DowngradeUnderWay : 0;
  }

  /** Whether all members speak a version; if so, the cluster's is raised. */
  #reaches(wanted: number): boolean {
    const version = this.#lowest();
    if (version < wanted) return false;
    this.#options.propose({ type: FrameType.ClusterVersion, body: { version } });
    return true;
  }

  /** Whether the log has a downgrade that is not applied yet, be it another leader's. */
  #isAboutToFall(): boolean {
    const { raft, store } = this.#options;
    // Only of its own term is a log never cut where it was looked at.
    if (raft.term !== this.#searchedTerm) this.#searchedIndex = 0;
    this.#searchedTerm = raft.term;
    const applied = store.applied().index;
    const last = core.lastIndex(raft);
    for (let at = Math.max(this.#searchedIndex, applied) + 1; at <= last; at += 1) {
      const { type, data } = core.entryOf(raft, at);
      const isOne = type === EntryType.Command && data[0] === FrameType.Downgrade;
      if (isOne && data[1] === DowngradeAction.Enable) this.#downgradeIndex = at;
    }
    this.#searchedIndex = last;
    return this.#downgradeIndex > applied && this.#downgradeIndex <= last;
  }

  /** The lowest of all members; 0 while that of one is not known. */
  #lowest(): number {
    const { raft, transport, protocolVersion } = this.#options;
    const { voters, outgoing, learners } = raft.configuration;
    const versionOf = (id: NodeId): number =>
      id === raft.id ? protocolVersion : transport.versionOf(id);
    return Math.min(...[...voters, ...outgoing, ...learners].map(versionOf));
  }
}

/** The version that a member must speak to know a command of the log. */
export function versionOfCommand(command: LoggedCommand): number {
  const said = command.type === FrameType.As ? sinceVersion(FrameType.As) : 1;
  const write = writeOf(command);
  return Math.max(said, sinceVersion(write.type), hasLongKey(write) ? LONG_KEYS_VERSION : 1);
}
