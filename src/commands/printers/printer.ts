/**
 * The interface of the output formats (-w). Each format has one printer, which writes to an Output.
 *
 * Source: etcdctl's simple, fields, json and table formats.
 */

import type {
  AuthStatusReply,
  ChangedMembersReply,
  HistoryEntry,
  MembersReply,
  NamesReply,
  RateLimitTarget,
  RoleReply,
  UsageReport,
  WatchEvents,
} from '../../../include/client.ts';
import type { ClientControlResult, ClientPart, ClientsReport } from '../../../include/clients.ts';
import type { EtcdHash } from '../../../include/etcd-files.ts';
import type { KeyValue } from '../../../include/kvstore.ts';
import type {
  AlarmsReply,
  AuthReply,
  DeleteRangeReply,
  HashKvReply,
  LeaseGrantReply,
  LeaseKeepAliveReply,
  LeaseListReply,
  LeaseRevokeReply,
  LeaseTimeToLiveReply,
  MoveLeaderReply,
  PutReply,
  QuotaListReply,
  RangeReply,
  ReplyHeader,
  SessionEndReply,
  SessionListReply,
  StatusReply,
  TxnReply,
} from '../../../include/rpc.ts';
import type { DowngradeInfo } from '../../etcd/schema/maintenance.ts';

/**
 * A printer's destination. Buffers are written unchanged, and strings as UTF-8, except that a TTY
 * gets control characters escaped. For an `inline` chunk, such as a name, that includes line ends.
 */
export type Output = (chunk: string | Buffer, extent?: 'inline') => void;

/** How the simple format prints pairs. */
export type PairStyle = {
  /** Byte strings as `\x61`. */
  readonly hex: boolean;
  readonly keysOnly: boolean;
  readonly valuesOnly: boolean;
};

/** The status of one endpoint that responded. */
export type EndpointStatus = {
  readonly endpoint: string;
  readonly status: StatusReply;
  /** The further fields of etcd's response, under `kvorum etcdctl`. */
  readonly etcd?: { readonly storageVersion: string; readonly downgradeInfo: DowngradeInfo };
};

/** The hash of one endpoint that responded. */
export type EndpointHash = { readonly endpoint: string; readonly reply: HashKvReply };

/** The health of one endpoint. */
export type EndpointHealth = {
  readonly endpoint: string;
  readonly isHealthy: boolean;
  /** Fractional milliseconds until the response or failure. */
  readonly tookMs: number;
  /** Why it is not healthy; empty when it is. */
  readonly error: string;
};

/** Prints put, range and delete responses. */
export type KeyPrinter = {
  readonly put: (reply: PutReply, style: PairStyle) => void;
  readonly range: (reply: RangeReply, style: PairStyle) => void;
  readonly delete: (reply: DeleteRangeReply, style: PairStyle) => void;
};

/** Prints transaction responses. */
export type TxnPrinter = {
  readonly txn: (reply: TxnReply, style: PairStyle) => void;
};

/** Prints watch responses. */
export type WatchPrinter = {
  readonly watch: (batch: WatchEvents, style: PairStyle) => void;
  /** Reports that the watch was cancelled because its next revision is compacted. */
  readonly watchCancelled: (compactRevision: number) => void;
  /** Prints the current value of an observed key, such as an election's leader. */
  readonly observed: (pair: KeyValue, style: PairStyle) => void;
};

/** A revision of a key, with Unix milliseconds or NO_TIME if its time is to be printed. */
export type TimedEntry = HistoryEntry & { readonly timeMs?: number };

/** Prints the history of a key. */
export type HistoryPrinter = {
  readonly history: (entry: TimedEntry, style: PairStyle) => void;
};

/** Whether attached keys were requested, which a response without keys does not show. */
export type KeysWanted = { readonly keys: boolean };

/** Prints lease responses. */
export type LeasePrinter = {
  readonly leaseGrant: (reply: LeaseGrantReply) => void;
  readonly leaseRevoke: (reply: LeaseRevokeReply, id: bigint) => void;
  readonly leaseKeepAlive: (reply: LeaseKeepAliveReply) => void;
  /** Reports that a lease being kept alive has expired or was revoked. */
  readonly leaseGone: (id: bigint) => void;
  readonly leaseTimeToLive: (reply: LeaseTimeToLiveReply, wanted: KeysWanted) => void;
  readonly leaseList: (reply: LeaseListReply) => void;
};

/** Prints leader transfer and endpoint responses. */
export type ClusterPrinter = {
  readonly moveLeader: (reply: MoveLeaderReply, target: number) => void;
  readonly endpointStatus: (statuses: readonly EndpointStatus[]) => void;
  readonly endpointHash: (hashes: readonly EndpointHash[]) => void;
  readonly endpointHealth: (healths: readonly EndpointHealth[]) => void;
};

/** Prints responses about clients. */
export type ClientPrinter = {
  readonly clients: (report: ClientsReport<Buffer>, part: ClientPart) => void;
  /** @param done human-readable confirmation message */
  readonly clientControl: (result: ClientControlResult, done: string) => void;
};

/** Prints alarms. */
export type AlarmPrinter = {
  readonly alarms: (reply: AlarmsReply) => void;
};

/** Prints usage reports, quotas and rate limits. */
export type QuotaPrinter = {
  readonly usage: (report: UsageReport) => void;
  readonly quotaList: (reply: QuotaListReply) => void;
  readonly rateLimitList: (reply: QuotaListReply) => void;
  /** @param what such as `Quota set` */
  readonly limitChanged: (reply: ReplyHeader, what: string, target: RateLimitTarget) => void;
};

/** Prints session responses. */
export type SessionPrinter = {
  readonly sessionList: (reply: SessionListReply) => void;
  readonly sessionEnd: (reply: SessionEndReply) => void;
};

/** A change to a member. `became` is etcdctl's wording between the member ID and "cluster". */
export type MemberChanged = {
  readonly id: number;
  readonly became: 'added to' | 'removed from' | 'updated in' | 'promoted in';
  /** The intended name of an added member. */
  readonly name?: string;
};

/** The scheme of member URLs. The cluster does not report it, so the client supplies its own. */
export type MemberScheme = 'http' | 'https';

/** Prints member responses. */
export type MemberPrinter = {
  /** `leader` is given only for etcdctl v2, which prints it. */
  readonly memberList: (
    reply: MembersReply & { readonly leader?: number },
    scheme: MemberScheme,
  ) => void;
  readonly memberChange: (
    reply: ChangedMembersReply,
    changes: readonly MemberChanged[],
    scheme: MemberScheme,
  ) => void;
};

/** Prints user and role responses. */
export type AuthPrinter = {
  /** @param done human-readable confirmation message */
  readonly authChange: (reply: AuthReply, done: string | Buffer) => void;
  readonly authStatus: (reply: AuthStatusReply) => void;
  readonly userList: (reply: NamesReply) => void;
  readonly roleList: (reply: NamesReply) => void;
  /** Prints a user's roles. */
  readonly rolesOf: (reply: NamesReply, user: string) => void;
  readonly role: (reply: RoleReply, name: string) => void;
};

/** A summary of a snapshot file. */
export type SnapshotStatus = {
  readonly hash: number;
  readonly revision: number;
  readonly keyCount: number;
  readonly sizeBytes: number;
};

/** Prints the status or hash of a snapshot file. */
export type SnapshotPrinter = {
  readonly snapshotStatus: (status: SnapshotStatus) => void;
  readonly snapshotHash: (hash: EtcdHash) => void;
};

/** The print methods for all kinds of response. */
export type ResponsePrinters = KeyPrinter &
  SnapshotPrinter &
  TxnPrinter &
  ClientPrinter &
  WatchPrinter &
  HistoryPrinter &
  LeasePrinter &
  QuotaPrinter &
  AlarmPrinter &
  SessionPrinter &
  MemberPrinter &
  AuthPrinter &
  ClusterPrinter;

/** A kind of response that can be printed. */
export type ResponseKind = keyof ResponsePrinters;

/** One output format. */
export type Printer = ResponsePrinters & {
  /** Responses that this format does not support. Check this before sending the request. */
  readonly unsupported: readonly ResponseKind[];
};

/** Prints a line that contains users' text. On a TTY, that text cannot start another line. */
export function printLine(output: Output, line: string | Buffer): void {
  output(line, 'inline');
  output('\n');
}

/** Formats a node ID as etcdctl formats member IDs: unpadded hex. */
export function hexId(id: number | bigint): string {
  return id.toString(16);
}

/** Formats a lease ID as etcdctl does: 16 hex digits. */
export function leaseName(id: bigint): string {
  return id.toString(16).padStart(16, '0');
}
