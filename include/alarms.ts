/**
 * Alarms: member faults that the whole cluster knows about (etcd's alarms). Re-exported by
 * include/kvstore.ts.
 *
 * An alarm is replicated state: it survives restarts and is included in snapshots. The affected
 * member raises it, or the member that compared its store with the others. It stays active until an
 * operator disarms it, or the leader does after repairing a corrupt member. An *automatic* NoSpace,
 * which the quota has raised, is also disarmed once the store has room again.
 *
 * - NoSpace, on any member: all members reject writes that would grow the store.
 * - Corrupt: the named member stops serving requests; the others continue.
 *
 * Disk alarms are the exception (src/node/maintenance/fitness.ts). STALLED, and NoSpace for lack of
 * free disk space, are reported while their cause lasts. They are not replicated and need no
 * disarming.
 */

import type { NodeId } from './configuration.ts';

/** The alarm type (etcd AlarmType). The values are used in the log and on the wire. */
export const AlarmKind = {
  /** The member's store exceeds its quota, or its disk is low on space. */
  NoSpace: 1,
  /** The member's store differs from the majority's. */
  Corrupt: 2,
} as const;
/** One of the values of AlarmKind. */
export type AlarmKind = (typeof AlarmKind)[keyof typeof AlarmKind];

/**
 * The kind under which a member is reported whose disk does not complete writes. It is not an
 * AlarmKind, because etcd and earlier releases have no such alarm and it never enters the log.
 */
export const STALLED = 3;

/** An alarm, or a stalled disk. */
export type ReportedAlarm = { readonly nodeId: NodeId; readonly kind: AlarmKind | typeof STALLED };

/** The alarms in a response. */
export type AlarmReport = {
  readonly alarms: readonly Alarm[];
  /** The members whose disk does not complete writes. Omitted if there is none. */
  readonly stalled?: readonly NodeId[];
};

/** The name of each alarm in logs, metrics and command output. */
export const ALARM_KIND_NAMES: Readonly<Record<ReportedAlarm['kind'], string>> = {
  [AlarmKind.NoSpace]: 'NOSPACE',
  [AlarmKind.Corrupt]: 'CORRUPT',
  [STALLED]: 'STALLED',
};

/** An alarm. A member has at most one of each kind. */
export type Alarm = { readonly nodeId: NodeId; readonly kind: AlarmKind };

/** An alarm as the store holds it. */
export type StoredAlarm = Alarm & { readonly isAutomatic?: true };

/** The operation to perform on an alarm (etcd AlarmAction). */
export const AlarmAction = { Raise: 1, Disarm: 2 } as const;
/** One of the values of AlarmAction. */
export type AlarmAction = (typeof AlarmAction)[keyof typeof AlarmAction];

/** Raises or disarms an alarm. Idempotent. If automatic, it never changes an operator's alarm. */
export type AlarmRequest = StoredAlarm & { readonly action: AlarmAction };

/** The alarm that was raised or disarmed. The list is empty if the alarm to disarm was inactive. */
export type AlarmResult = { readonly revision: number; readonly alarms: readonly Alarm[] };

/**
 * Default store quota, in bytes of pages in use. Large enough not to limit typical stores. Beyond
 * it, the NOSPACE alarm is raised and puts fail with NoSpace.
 */
export const QUOTA_BYTES: number = 64 * 1024 ** 3;

/** Maximum store quota: half of the address space that a store reserves. */
export const QUOTA_BYTES_MAX: number = 512 * 1024 ** 3;
