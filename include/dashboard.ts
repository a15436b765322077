/**
 * The JSON that the web UI at `/ui/` fetches. `GET /ui/cluster` returns a ClusterView, `GET
 * /ui/past` the queried member's ActivitySample list of the last hour, `GET /ui/history?seconds=N`
 * the ClusterSample list of that range, and `GET /ui/log` a MemberLog per member.
 *
 * Numbers that a node did not report are omitted.
 */

import type { LogTailReport } from './log.ts';
import type { MemberState } from './member-state.ts';
import type { Explanation } from './standing.ts';

/** The cluster's state at one moment, as reported by its members. */
export type ClusterView = {
  /** The member whose gateway served the request. */
  readonly nodeId: number;
  /** In hex. */
  readonly clusterId: string;
  /** The time on that member, in seconds since the Unix epoch. */
  readonly atSeconds: number;
  /** Ascending by id. */
  readonly members: readonly MemberView[];
  /** One per zone whose loss would lose the quorum. Omitted if no member has a placement. */
  readonly zoneWarnings?: readonly string[];
  /** Omitted if no reachable member has a backup target. */
  readonly backup?: BackupState;
  /** The arguments with which a new member backs up as this node does. Only for the root role. */
  readonly backupFlags?: readonly string[];
};

/** The state of continuous backup, as reported by the member that runs it. */
export type BackupView = {
  /** The target's URL, without credentials. */
  readonly target: string;
  /** The member that runs backups. Omitted if none does, and `error` then gives the reason. */
  readonly nodeId?: number;
  /** The age of the last good backup: the seconds of writes that a restore would lose. */
  readonly ageSeconds?: number;
  /** The newest revision that can be restored. Omitted, like the age, until there is one. */
  readonly revision?: number;
  /** The age of the newest full snapshot. */
  readonly snapshotAgeSeconds?: number;
  /** The timeline that the cluster writes. Omitted until it has a backup. */
  readonly timeline?: string;
  /** Why expired backups cannot be removed. Omitted while retention works. */
  readonly retentionError?: string;
  /** The last error, if backups have not recovered from it. Empty while they work. */
  readonly error: string;
};

/** A BackupView in the web UI. Only the root role gets the target and the texts of the errors. */
export type BackupState = Omit<BackupView, 'target'> & { readonly target?: string };

/** The state of one member. */
export type MemberView = {
  readonly id?: number;
  /** The ID in etcd's API, in decimal. */
  readonly memberId?: string;
  /** The name in the member list. Empty until the member has started for the first time. */
  readonly name?: string;
  /** Set if the member list has it as a learner, whether or not it responds. */
  readonly isLearner?: true;
  /** The zone and the leader priority. Omitted if no member has either. */
  readonly zone?: string;
  readonly leaderPriority?: number;
  /** The round-trip time to each online peer, by node ID. */
  readonly roundTripMs?: Readonly<Record<number, number>>;
  /** The `host:port` at which the member was queried. */
  readonly address: string;
  /** `leader`, `follower`, `candidate`, `pre-candidate`, `learner` or `unreachable`. */
  readonly role: string;
  /** Why the member did not respond; empty if it did. */
  readonly error: string;
  readonly term?: number;
  readonly revision?: number;
  /** The index of the last entry applied. */
  readonly applied?: number;
  /** Entries that are committed on some member but not yet applied on this one. */
  readonly lag?: number;
  readonly version?: string;
  /** The size of the store's file, including its free pages. */
  readonly fileBytes?: number;
  /** Database bytes in use, and the quota (0 for none). */
  readonly inUseBytes?: number;
  readonly quotaBytes?: number;
  /** The lower of the quota and what the member's disk allows. */
  readonly limitBytes?: number;
  /** Omitted while the store has room. */
  readonly nearlyFull?: Explanation;
  /** Active alarms, such as `NOSPACE`. Other members report those of an unreachable one. */
  readonly alarms?: readonly string[];
  /** Omitted while the member serves every request. */
  readonly state?: MemberState;
  /** Why the cluster rejects writes, if it does so on purpose. */
  readonly readOnly?: 'fence' | 'copy';
  /** The member's activity since the previous poll. */
  readonly work?: MemberActivity;
  /** Request statistics since the previous poll, by request type such as `put`. */
  readonly requests?: Readonly<Record<string, RequestStats>>;
};

/** A member's activity between two polls. Rates are per second, latencies in seconds. */
export type MemberActivity = {
  readonly appliedRate?: number;
  readonly revisionRate?: number;
  readonly readRate?: number;
  readonly refusedRate?: number;
  /** Requests that are currently pending. */
  readonly waiting?: number;
  readonly putP50?: number;
  readonly putP99?: number;
  readonly readP99?: number;
  /** 99th percentile of the WAL sync latency. */
  readonly syncP99?: number;
  /** 99th percentile of the event-loop delay. */
  readonly loopP99?: number;
  readonly keyCount?: number;
  /** The earliest expiry of the member's certificates, in seconds since the Unix epoch. */
  readonly certificateEndSeconds?: number;
};

/** The rate (per second) and latency (seconds) of one request type between two polls. */
export type RequestStats = { readonly rate: number; readonly p50: number; readonly p99: number };

/** One sample of the queried member's activity, covering the time since the previous sample. */
export type ActivitySample = MemberActivity & {
  /** Seconds since the Unix epoch, on the member's clock. */
  readonly atSeconds: number;
  /** The latest revision that the member had applied. */
  readonly revision?: number;
};

/** One sample of every member's activity, covering the time since the previous sample. */
export type ClusterSample = {
  /** Seconds since the Unix epoch, on the queried member's clock. */
  readonly atSeconds: number;
  /** By node ID. A member that did not respond is omitted. */
  readonly members: Readonly<Record<number, Omit<ActivitySample, 'atSeconds'>>>;
};

/** The recent log events of a reachable member. */
export type MemberLog = LogTailReport & {
  readonly nodeId: number;
  /** How far this member's clock is ahead of the queried member's. */
  readonly aheadMs: number;
};

/** A count attributed to a name, such as a client address or a key. */
export type NamedCount = { readonly name: string; readonly count: number };

/** The sources of a gateway's load, highest count first. Returned by `GET /ui/load`. */
export type LoadView = {
  /** Recent requests per second, by client address. */
  readonly callers: readonly NamedCount[];
  /** Watches, counted by start key (base64). */
  readonly watches: readonly NamedCount[];
};

/** The space that a prefix uses (include/usage.ts). Here and below, bytes are base64. */
export type PrefixUsageView = { readonly prefix: string } & Readonly<
  Record<'keys' | 'liveBytes' | 'historyBytes', number>
>;

/** A usage report on the keys that have been scanned so far. */
export type UsageView = {
  readonly isComplete: boolean;
  readonly total: PrefixUsageView;
  readonly prefixes: readonly PrefixUsageView[];
  readonly omittedCount: number;
  readonly largest: readonly { readonly key: string; readonly sizeBytes: number }[];
};

/** How a quota's usage compares with its levels. */
export type QuotaState = 'counting' | 'ok' | 'warning' | 'full';

/** A quota with its usage (include/quotas.ts). */
export type QuotaView = {
  readonly prefix: string;
  readonly state: QuotaState;
  readonly isLogOnly: boolean;
  readonly exceededCount: number;
} & Readonly<Record<`${'used' | 'soft' | 'hard'}${'Keys' | 'Bytes'}`, number>>;

/** A rate limit (include/quotas.ts). */
export type RateLimitView = {
  readonly scope: 'user' | 'prefix';
  readonly target: string;
  readonly isLogOnly: boolean;
} & Readonly<Record<'requestsPerSecond' | 'bytesPerSecond' | 'watchesMax', number>>;

/** The response of `/ui/limits`. */
export type LimitsView = {
  readonly quotas: readonly QuotaView[];
  readonly rateLimits: readonly RateLimitView[];
};

/** The response of `GET /ui/ping`. */
export type PingView = {
  readonly hasLeader: boolean;
  /** True if the cluster is fenced, or is a read-only copy. */
  readonly isReadOnly: boolean;
};

/** The response of `GET /ui/member`: the etcd IDs of the members in each state. */
export type MemberChangesView = {
  /** All members that do not vote. */
  readonly learners: readonly string[];
  /** The learners that become voters once they have caught up. */
  readonly joining: readonly string[];
  /** The members that are removed once no learner is joining. */
  readonly leaving: readonly string[];
};

/** The response of `GET /ui/role`. */
export type RoleView = {
  readonly name: string;
  readonly rules: readonly RuleView[];
  readonly filtersRanges: boolean;
};

/** A grant or a deny rule, with the field names of etcd's JSON. */
export type RuleView = {
  readonly permType: 'READ' | 'WRITE' | 'READWRITE';
  /** In base64. */
  readonly key: string;
  /** In base64; empty for a single key. */
  readonly range_end: string;
  readonly isDenial: boolean;
};

/** The cookie in which the web UI's script records the state of the browser's login. */
export const LOGIN_COOKIE = 'kvorum-login';

/** The value of that cookie from a logout until a member has cleared the session cookie. */
export const LOGIN_ENDING = 'ending';
