/**
 * Raises a member's alarms: NOSPACE if its store exceeds the quota, and CORRUPT if it finds
 * corruption, above all in its file. The leader proposes an alarm itself. Any other member reports
 * it to the leader repeatedly until it is applied. The NOSPACE of a store that has room again is
 * disarmed in the same way, and so are a removed member's alarms. Disk alarms, and how corruption
 * affects leadership, are in fitness.ts.
 */

import {
  ALARM_KIND_NAMES,
  type Alarm,
  AlarmAction,
  AlarmKind,
  type AlarmRequest,
  type StoreCorruption,
} from '../../../include/kvstore.ts';
import type { Log, LogFields } from '../../../include/log.ts';
import { DEADLINE_CHECK_MS, type LogIndex, NO_NODE, Role } from '../../../include/node.ts';
import { FrameType } from '../../../include/rpc.ts';
import { assert } from '../../base/assert.ts';
import type { Clock } from '../../base/clock.ts';
import type { Store } from '../../kvstore/store.ts';
import { isMember } from '../../model/configuration.ts';
import type { Transport } from '../peers/transport.ts';
import type { Proposer } from '../propose/proposer.ts';
import type * as core from '../raft/raft.ts';

/** Milliseconds before retrying an alarm that has not been applied yet. */
const RAISE_RETRY_MS = 1_000;

/** What Alarms needs from its member. */
export type AlarmsOptions = {
  readonly raft: core.Raft;
  readonly store: Pick<
    Store,
    'alarms' | 'size' | 'corruption' | 'isHalted' | 'applied' | 'durableApplied' | 'unflushedBytes'
  >;
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly log: Log;
  readonly proposer: Pick<Proposer, 'propose'>;
  readonly transport: Pick<Transport, 'report' | 'peers'>;
  /** Bytes in use above which the store is full. */
  readonly quotaBytes: number;
  /** Returns whether history is being discarded that may bring the store within its quota. */
  readonly isMakingRoom: () => boolean;
};

/** Raises, logs and disarms alarms on one member. */
export class Alarms {
  readonly #options: AlarmsOptions;
  #measuredMs = Number.NEGATIVE_INFINITY;
  /** The applied index at which the store was last fully flushed and within its quota. */
  #withinIndex: LogIndex = -1;
  /** The applied index at which the store was first found over its quota, or -1. */
  #overIndex: LogIndex = -1;
  #raisedMs = Number.NEGATIVE_INFINITY;
  #corruptionRaisedMs = Number.NEGATIVE_INFINITY;
  /** The corruption that was last logged. */
  #loggedCorruption: StoreCorruption | undefined;
  /** The alarms that were last logged as raised. */
  #logged: ReadonlyMap<string, Alarm> = new Map();

  constructor(options: AlarmsOptions) {
    this.#options = options;
  }

  /** Whether this member's data is known to be corrupt. */
  get isCorrupt(): boolean {
    const { raft } = this.#options;
    return (
      this.#hasDetectedCorruption() || this.#isRaised({ nodeId: raft.id, kind: AlarmKind.Corrupt })
    );
  }

  /** The raised alarms, plus this member's own corruption even if that is not replicated yet. */
  get known(): readonly Alarm[] {
    const { raft, store } = this.#options;
    const own = { nodeId: raft.id, kind: AlarmKind.Corrupt };
    const raised = store.alarms();
    return !this.#hasDetectedCorruption() || this.#isRaised(own) ? raised : [...raised, own];
  }

  /** Periodically checks the quota, and raises and logs alarms. */
  tick(): void {
    const nowMs = this.#options.clock.nowMs();
    if (nowMs - this.#measuredMs < DEADLINE_CHECK_MS) return;
    this.#measuredMs = nowMs;
    this.#measure(nowMs);
    this.#logChanges();
    this.#reportCorruption(nowMs);
    this.#disarmRemoved();
  }

  #measure(nowMs: number): void {
    const { store, raft, quotaBytes, isMakingRoom } = this.#options;
    const { index } = store.applied();
    const isSettled = store.durableApplied() === index && store.unflushedBytes() === 0;
    // An idle store does not grow, and LMDB's statistics cost more than all the other checks that
    // run this often.
    if (isSettled && index === this.#withinIndex) return;
    if (store.size().dbSizeInUseBytes <= quotaBytes) {
      const automatic = store.alarms().filter(({ isAutomatic }) => isAutomatic);
      this.#withinIndex = isSettled && automatic.length === 0 ? index : -1;
      this.#overIndex = -1;
      if (automatic.length > 0) this.#disarmWithRoom(automatic, nowMs);
      return;
    }
    const alarm = { nodeId: raft.id, kind: AlarmKind.NoSpace };
    if (this.#isRaised(alarm)) {
      this.#overIndex = -1;
      return;
    }
    // Removed data counts until it is flushed, so wait for that before raising the alarm again.
    if (this.#overIndex < 0) this.#overIndex = index;
    if (store.durableApplied() < this.#overIndex) return;
    if (isMakingRoom()) return;
    if (nowMs - this.#raisedMs < RAISE_RETRY_MS) return;
    this.#raisedMs = nowMs;
    this.raise(alarm);
  }

  /** A member that is down cannot see that there is room, so the leader's store decides. */
  #disarmWithRoom(automatic: readonly Alarm[], nowMs: number): void {
    const { raft, store, transport } = this.#options;
    // The size of a corrupt store is unknown.
    if (nowMs - this.#raisedMs < RAISE_RETRY_MS || store.corruption() !== undefined) return;
    this.#raisedMs = nowMs;
    const peers = raft.role === Role.Leader ? transport.peers() : [];
    const ids = [raft.id, ...peers.filter(({ isOnline }) => !isOnline).map(({ id }) => id)];
    for (const { nodeId, kind } of automatic) {
      if (ids.includes(nodeId)) this.request({ nodeId, kind, action: AlarmAction.Disarm });
    }
  }

  /** Logs the alarms that applied entries have raised or disarmed. */
  #logChanges(): void {
    const { store, log } = this.#options;
    const raised = new Map(store.alarms().map((alarm) => [`${alarm.nodeId} ${alarm.kind}`, alarm]));
    for (const [name, alarm] of raised) {
      if (!this.#logged.has(name)) log.warn('alarm raised', fieldsOf(alarm));
    }
    for (const [name, alarm] of this.#logged) {
      if (!raised.has(name)) log.info('alarm disarmed', fieldsOf(alarm));
    }
    this.#logged = raised;
  }

  /** On the leader, disarms the alarms of removed members, which nothing else would do. */
  #disarmRemoved(): void {
    const { raft } = this.#options;
    if (raft.role !== Role.Leader) return;
    this.disarmWhere(({ nodeId }) => !isMember(raft.configuration, nodeId));
  }

  /** Proposes to disarm the chosen alarms. */
  disarmWhere(isChosen: (alarm: Alarm) => boolean): void {
    const { store, raft, proposer } = this.#options;
    assert(raft.role === Role.Leader, 'only a leader disarms alarms by itself', raft.role);
    for (const { nodeId, kind } of store.alarms().filter(isChosen)) {
      const body = { nodeId, kind, action: AlarmAction.Disarm };
      proposer.propose({ type: FrameType.AlarmSet, body });
    }
  }

  /** Reports corruption until the alarm is applied. A halted store never applies it. */
  #reportCorruption(nowMs: number): void {
    const { store, raft, log } = this.#options;
    const corruption = store.corruption();
    if (corruption !== undefined && corruption !== this.#loggedCorruption) {
      log.error('store damaged', { reason: corruption.message, isHalted: store.isHalted() });
    }
    this.#loggedCorruption = corruption;
    const alarm = { nodeId: raft.id, kind: AlarmKind.Corrupt };
    if (!this.#hasDetectedCorruption() || this.#isRaised(alarm)) return;
    if (nowMs - this.#corruptionRaisedMs < RAISE_RETRY_MS) return;
    this.#corruptionRaisedMs = nowMs;
    this.raise(alarm);
  }

  /** Raises an alarm, unless it is already raised. */
  raise(alarm: Alarm): void {
    this.request({ ...alarm, action: AlarmAction.Raise });
  }

  /** Proposes what a member has found, or passes it to the leader. An operator's alarm stays. */
  request({ nodeId, kind, action }: AlarmRequest): void {
    const { raft, proposer, transport } = this.#options;
    const [type, body] = [FrameType.AlarmSet, { nodeId, kind, action }] as const;
    const isRaise = action === AlarmAction.Raise;
    if (this.#isRaised(body) === isRaise) return;
    if (raft.role !== Role.Leader) {
      if (raft.leader !== NO_NODE) transport.report(raft.leader, { type, body });
      return;
    }
    const isQuota = kind === AlarmKind.NoSpace;
    if (isQuota && proposer.propose({ type, body: { ...body, isAutomatic: true } })) return;
    // Beside members of the previous release, NOSPACE is a plain alarm too.
    if (isRaise) proposer.propose({ type, body });
  }

  /** Returns whether this member has itself detected store corruption or a diverged log. */
  #hasDetectedCorruption(): boolean {
    const { store, raft } = this.#options;
    return store.corruption() !== undefined || raft.isContradicted;
  }

  #isRaised({ nodeId, kind }: Alarm): boolean {
    const { store } = this.#options;
    return store.alarms().some((alarm) => alarm.nodeId === nodeId && alarm.kind === kind);
  }
}

function fieldsOf({ nodeId, kind }: Alarm): LogFields {
  return { member: nodeId, alarm: ALARM_KIND_NAMES[kind] };
}
