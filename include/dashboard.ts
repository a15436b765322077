/**
 * What the pages at `/ui/` are told of a cluster, as JSON: by `GET /ui/cluster` a ClusterView, by
 * `GET /ui/past` the PastWork of the last hour, by `GET /ui/log` a MemberLog of each member.
 *
 * Numbers that a node did not tell are left out.
 */

import type { LogTailReport } from './log.ts';

/** A cluster at a moment, as its members say it. */
export type ClusterView = {
  /** The member whose gateway answers. */
  readonly nodeId: number;
  /** In hex. */
  readonly clusterId: string;
  /** What time it is there, in seconds since 1970. */
  readonly atSeconds: number;
  /** Ascending by id. */
  readonly members: readonly MemberView[];
};

/** One member. */
export type MemberView = {
  readonly id?: number;
  /** Where it was asked, `host:port`. */
  readonly address: string;
  /** `leader`, `follower`, `candidate`, `pre-candidate`, `learner` or `unreachable`. */
  readonly role: string;
  /** Why it did not answer; empty when it did. */
  readonly error: string;
  readonly term?: number;
  readonly revision?: number;
  /** The index of the last entry applied. */
  readonly applied?: number;
  /** Entries committed somewhere that it has not applied. */
  readonly lag?: number;
  readonly version?: string;
  /** Bytes in use of its database, and the quota; 0 for none. */
  readonly inUseBytes?: number;
  readonly quotaBytes?: number;
  /** Such as `NOSPACE`. */
  readonly alarms?: readonly string[];
  /** What it did since somebody looked before. */
  readonly work?: MemberWork;
  /** Likewise, by kinds such as `put`. */
  readonly requests?: Readonly<Record<string, RequestWork>>;
};

/** What a member did between two looks: per second, and seconds. */
export type MemberWork = {
  readonly appliedRate?: number;
  readonly revisionRate?: number;
  readonly readRate?: number;
  readonly refusedRate?: number;
  /** Requests that wait at this moment. */
  readonly waiting?: number;
  readonly putP50?: number;
  readonly putP99?: number;
  readonly readP99?: number;
  /** Of writes of the log to its disk. */
  readonly syncP99?: number;
  /** By how long its event loop was late. */
  readonly loopP99?: number;
  readonly keyCount?: number;
  /** When the first of its certificates ends, in seconds since 1970. */
  readonly certificateEndSeconds?: number;
};

/** Requests of a kind that a member answered between two looks: per second, and seconds. */
export type RequestWork = { readonly rate: number; readonly p50: number; readonly p99: number };

/** What the member asked did until a moment, since the moment before. */
export type PastWork = MemberWork & {
  /** Seconds since 1970, on its clock. */
  readonly atSeconds: number;
  /** The newest revision it had applied. */
  readonly revision?: number;
};

/** What a member that answers has logged last. */
export type MemberLog = LogTailReport & {
  readonly nodeId: number;
  /** By how much its clock is ahead of that of the member asked. */
  readonly aheadMs: number;
};

/** How much of something belongs to a name. */
export type Share = { readonly name: string; readonly count: number };

/** Who asks a gateway for what: answered by `GET /ui/load`, those with most first. */
export type LoadView = {
  /** Calls by the addresses they came from: a sample of late ones. */
  readonly callers: readonly Share[];
  /** Watches by the keys that they begin at, as base64. */
  readonly watches: readonly Share[];
};
