/** What `kvorum diagnose` learns about its sources. Plain data, which `-w json` prints as it is. */

import type {
  ClusterConfig,
  Configuration,
  ConflictKind,
  DirectoryClaim,
  Explanation,
  MemberRecord,
  NodeId,
} from '../../include/node.ts';
import { messageOf } from '../base/errors.ts';
import { formatEndpoint } from '../client/routing/endpoint.ts';
import { formatIncarnation } from '../node/standing/own-incarnation.ts';

/** A running member, a data directory, a set-aside copy, a snapshot file or a backup timeline. */
export type SourceKind = 'member' | 'directory' | 'set-aside' | 'snapshot' | 'backup';

/** Where a member keeps its files. */
export type Home = {
  /** The value of `--data-dir`. */
  readonly dataDir: string;
  /** The directory that holds the WAL and the store. */
  readonly nodeDir: string;
  /** The value of `--wal-dir`, if the directory was read and links to one. */
  readonly walDir?: string | undefined;
  /** The subcommand that runs the member. */
  readonly launcher: 'serve' | 'etcd';
};

/** What only a running member can report. */
export type Running = {
  readonly role: string;
  /** Undefined if it names none, or one that says that it does not lead. */
  readonly leader: NodeId | undefined;
  readonly version: string;
  /** This member's active alarms. */
  readonly alarms: readonly string[];
  /** Why it does not serve yet. Only root learns that. */
  readonly wait?: (Explanation & { readonly kind?: string | undefined }) | undefined;
};

/** One copy of a cluster's state. Ids are in hex, and empty if there is none or it is unknown. */
export type Source = {
  readonly kind: SourceKind;
  /** An endpoint, an absolute path or a URL. */
  readonly location: string;
  readonly clusterId: string;
  /** For a restored cluster, the id that its member list implies. */
  readonly bornId: string;
  readonly history: string;
  /** The histories that it was forced or restored from, with the last entry that it took over. */
  readonly ancestors: readonly { readonly history: string; readonly index: number | undefined }[];
  readonly nodeId: NodeId | undefined;
  /** The latest one, committed or not. */
  readonly configuration: Configuration | undefined;
  readonly lastIndex: number;
  readonly lastTerm: number | undefined;
  readonly commitIndex: number;
  /** The revision after the last entry, or a lower bound of it. */
  readonly revision: number;
  readonly isRevisionExact: boolean;
  /** Whether clients have stored anything. True if that cannot be ruled out. */
  readonly hasData: boolean;
  readonly claim: DirectoryClaim | undefined;
  readonly conflict:
    | { readonly kind: ConflictKind; readonly peer: NodeId; readonly history: string }
    | undefined;
  /** Why the WAL cannot be used; empty if it can. */
  readonly walFault: string;
  /** Why the store cannot be used; empty if it can. */
  readonly storeFault: string;
  /** Why a start with the usual flags would be refused, apart from those faults; or empty. */
  readonly startFault: string;
  /** Whether a process runs on it. */
  readonly isInUse: boolean;
  readonly running: Running | undefined;
  /** For a set-aside copy, that of the directory which holds it. */
  readonly home: Home | undefined;
  /** The timeline of a backup. */
  readonly timeline: string;
  /** For a timeline, the last time at which its cluster found it up to date. */
  readonly currentMs?: number | undefined;
  /** The related timelines whose place that one has taken. */
  readonly replaces: readonly string[];
  /** Whether its history has other timelines. */
  readonly isForked: boolean;
  /** Whether restoring a backup needs an identity file. */
  readonly isEncrypted: boolean;
  /** Set for a directory that `--backup-auto-restore` has filled. */
  readonly isAutoRestored?: boolean;
};

/** A source that could not be read. */
export type Unreadable = {
  readonly kind: 'endpoint' | 'path';
  readonly location: string;
  readonly reason: string;
  /** Whether a member runs there, but did not authenticate the caller. */
  readonly isRunning: boolean;
};

/** The result of reading one or more sources. */
export type Findings = {
  readonly sources: readonly Source[];
  readonly unreadable: readonly Unreadable[];
};

/** What the printed commands need to know about this invocation. */
export type Caller = {
  /** The nodes.conf that was named or found. */
  readonly conf: ClusterConfig | undefined;
  /** The arguments from which a source was read. */
  readonly paths: readonly string[];
  /** The TLS and user flags for client commands. They never include a secret. */
  readonly clientFlags: readonly string[];
  /** The credential flags for backup commands. */
  readonly backupFlags: readonly string[];
  readonly scheme: 'http' | 'https';
  /** The name for a new set-aside directory. */
  readonly asideName: string;
};

/** Everything that the advice depends on. */
export type Facts = Findings & { readonly caller: Caller };

/** A source that holds nothing. Readers override what they know. */
export const BLANK_SOURCE: Omit<Source, 'kind' | 'location'> = {
  clusterId: '',
  bornId: '',
  history: '',
  ancestors: [],
  nodeId: undefined,
  configuration: undefined,
  lastIndex: 0,
  lastTerm: undefined,
  commitIndex: 0,
  revision: 1,
  isRevisionExact: true,
  hasData: false,
  claim: undefined,
  conflict: undefined,
  walFault: '',
  storeFault: '',
  startFault: '',
  isInUse: false,
  running: undefined,
  home: undefined,
  timeline: '',
  replaces: [],
  isForked: false,
  isEncrypted: false,
};

/** Formats a cluster id. */
export function clusterText(id: bigint | undefined): string {
  return id ? id.toString(16).padStart(16, '0') : '';
}

/** Formats the number of a history. */
export function historyText(history: number | undefined): string {
  return history ? formatIncarnation(history) : '';
}

/** Returns whether a member runs on a source, or could be started on it where it is. */
export function isLive({ kind }: Source): boolean {
  return kind === 'member' || kind === 'directory';
}

/** Returns whether a member can start on a source's data as it is. */
export function isIntact({ walFault, storeFault, startFault }: Source): boolean {
  return walFault + storeFault + startFault === '';
}

/** Returns whether a source can only be restored. */
export function isArchive({ kind }: Source): boolean {
  return kind === 'snapshot' || kind === 'backup';
}

/** Returns whether a source is a member that has a leader, the leader's log and no conflict. */
export function isServing(source: Source): boolean {
  const { running, conflict } = source;
  return running?.leader !== undefined && conflict === undefined && !hasOtherLog(source);
}

/** Returns whether a source is a member that has found its log to differ from another's. */
export function hasOtherLog({ running }: Source): boolean {
  return running?.wait?.kind === 'log';
}

/** Returns what a source's own configuration says about its member. */
export function ownRecord({ configuration, nodeId }: Source): MemberRecord | undefined {
  return configuration?.roster?.members.find(({ id }) => id === nodeId);
}

/** Returns the address at which peers and native clients reach a member. */
export function endpointOf({ address, port }: Pick<MemberRecord, 'address' | 'port'>): string {
  return formatEndpoint(address.toLowerCase(), port);
}

/** Joins the findings of several readers. */
export function mergeFindings(all: readonly Findings[]): Findings {
  return {
    sources: all.flatMap(({ sources }) => sources),
    unreadable: all.flatMap(({ unreadable }) => unreadable),
  };
}

/** Returns the findings for a path or URL that could not be read. */
export function unreadablePath(location: string, cause: unknown): Findings {
  const reason = messageOf(cause);
  return { sources: [], unreadable: [{ kind: 'path', location, reason, isRunning: false }] };
}

/**
 * Drops the sources that were reached twice. A directory whose member has responded is that member,
 * and gives it a home.
 */
export function withoutDuplicates({ sources, unreadable }: Findings): Findings {
  const isSameMember = (a: Source, b: Source): boolean =>
    a.isInUse &&
    b.isInUse &&
    a.clusterId === b.clusterId &&
    a.nodeId === b.nodeId &&
    (a.claim === undefined || b.claim === undefined || a.claim.incarnation === b.claim.incarnation);
  const isSamePlace = (a: Source, b: Source): boolean =>
    a.location === b.location &&
    a.timeline === b.timeline &&
    a.nodeId === b.nodeId &&
    a.clusterId === b.clusterId;
  const kept: Source[] = [];
  // A member's own answer is the most recent, and the last one was not read from a report.
  const members = sources.filter(({ kind }) => kind === 'member').reverse();
  for (const source of [...members, ...sources.filter(({ kind }) => kind !== 'member')]) {
    const slot = kept.findIndex((each) => isSameMember(each, source) || isSamePlace(each, source));
    if (slot < 0) kept.push(source);
    else kept[slot] = { ...kept[slot]!, home: source.home ?? kept[slot]!.home };
  }
  return { sources: kept, unreadable };
}
