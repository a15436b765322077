/**
 * The configuration of one server: a node, its gateway and its DNS server.
 *
 * A ServerConfig is plain data, so it can be passed to a worker thread. `kvorum serve`,
 * `kvorum dev`, `kvorum etcd` and the library's `createNode` each build and validate one, and pass
 * it to `startServer` (src/server/server.ts). The settings that users write are defined in
 * src/server/settings/table.ts.
 */

import type { BackupConfig } from './backup.ts';
import type { AccessRules, EtcdRelease } from './gateway.ts';
import type { Limits } from './limits.ts';
import type { LogLevel } from './log.ts';
import type {
  AuditSettings,
  ClusterConfig,
  MaintenanceSettings,
  NodeId,
  ReadMode,
} from './node.ts';
import type { Placement } from './placement.ts';
import type { TlsNodeSettings } from './tls.ts';
import type { Tracing } from './tracing.ts';

/** Everything that a server needs to start. */
export type ServerConfig = ServerTuning &
  ServerAddresses & {
    /** The member's name. A member that needs one and has none is called `node-ID`. */
    readonly name: string | undefined;
    /** The directory that holds the WAL and the store. It is created if it is missing. */
    readonly dataDir: string;
    /** A directory for the WAL, on a disk of its own. Default: the WAL stays where it is. */
    readonly walDir?: string | undefined;
    readonly bootstrap: Bootstrap;
    /**
     * When the member writes its name and client port to the member list: on every start, as etcd
     * does; once, while it has no name; or never, if the initial members already include them.
     */
    readonly publishes: 'always' | 'once' | 'never';
    /** Written to the member list at each start. It overrides the member's line in nodes.conf. */
    readonly placement?: Placement;
    /** Undefined for plaintext. */
    readonly tls: TlsNodeSettings | undefined;
    /** Certificates to generate in the data directory. They replace the files named in `tls`. */
    readonly selfSigned?: SelfSignedConfig | undefined;
    /** Undefined if the server writes no log of its own. */
    readonly log: LogConfig | undefined;
    /**
     * If set, `dataDir` has etcd's layout, and data that etcd left there is imported. `token` is
     * the new cluster's token, and `walDir` holds etcd's WAL if that is not in `dataDir`.
     */
    readonly etcdImport?: {
      readonly token: string;
      readonly walDir?: string | undefined;
      /** Whether to keep sockets out of `dataDir`. */
      readonly hasOnlyRegularFiles?: boolean;
    };
    /** Whether an empty member restarts under the cluster id of peers that were restored. */
    readonly followsRestore: boolean;
    /**
     * If set, the member continues alone, and adds `bumpRevision` to its revision. A replica does
     * so only once per `token`. A directory that is known to lack entries needs `acceptsDataLoss`.
     * With `isAddressGiven`, the operator has named the advertised URLs, and the member moves
     * there.
     */
    readonly forceNewCluster?:
      | {
          readonly bumpRevision: number;
          readonly acceptsDataLoss?: boolean;
          readonly token?: string;
          readonly isAddressGiven?: boolean;
        }
      | undefined;
    /** Milliseconds that an empty or forced member waits for peers. Default: FOUNDING_WAIT_MS. */
    readonly foundingWaitMs?: number;
    /** If true, writes are acknowledged without fsync, and a power failure loses them. */
    readonly skipsFsync?: boolean;
    /** If set, the server enables authentication, with the password in this file for root. */
    readonly rootPasswordFile?: string | undefined;
    /** Problems in the user's settings that do not stop the start. The server logs them. */
    readonly warnings: readonly string[];
  };

/** The settings that do not depend on which member a server is. */
export type ServerTuning = {
  readonly heartbeatMs: number;
  readonly electionMs: number;
  readonly reads: ReadMode;
  /** Log entries kept for lagging followers. */
  readonly logEntriesKept: number;
  /** Milliseconds between progress notifications of an idle watch. */
  readonly watchProgressMs: number;
  /** Requests that take at least this many milliseconds are logged with a breakdown. */
  readonly slowRequestMs: number;
  readonly maintenance: MaintenanceSettings;
  readonly limits: Limits;
  /** Limits for native clients. */
  readonly connectionsMax: ConnectionLimits;
  readonly auth: AuthConfig;
  /** Undefined if there is no audit log. */
  readonly audit: AuditSettings | undefined;
  readonly gateway: GatewayConfig;
  /** Undefined if DNS is off. */
  readonly dns: DnsConfig | undefined;
  /** Undefined if continuous backup is off. */
  readonly backup?: BackupConfig | undefined;
};

// ---- addresses ----

/** A parsed listen URL or advertised URL. */
export type ServerUrl = {
  /** A host name, an IP address without brackets, or `unix:PATH` for a Unix socket. */
  readonly host: string;
  /** 0 for a Unix socket or, in a listen URL, for any free port. */
  readonly port: number;
  /** Set if the scheme is `https` or `unixs`. */
  readonly isSecure?: true;
  /** Set if a wildcard listen address covers both IPv4 and IPv6, as it does in Go. */
  readonly isDualStack?: true;
};

/** The URLs that a member listens on, and those that it advertises. */
export type ServerAddresses = {
  /**
   * Where the node accepts peers and native clients. With `advertised`, it listens at the address
   * that the member list has for it, and so follows `member update`; `tls` then applies to all
   * peers. With URLs, each one's scheme decides, the member publishes its advertised URLs, and
   * native clients must use the client URLs. With an empty list it opens no port, and is reachable
   * only within the process.
   */
  readonly listenPeerUrls: readonly ServerUrl[] | 'advertised';
  /** With `advertised`: the local address to listen on instead, as behind NAT. */
  readonly bindAddress?: ServerUrl | undefined;
  readonly advertisePeerUrls: readonly [ServerUrl, ...ServerUrl[]];
  /** Where the gateway accepts etcd clients. */
  readonly listenClientUrls: readonly ServerUrl[];
  readonly advertiseClientUrls: readonly ServerUrl[];
  /** Additional listeners that serve only metrics and health checks. */
  readonly listenMetricsUrls: readonly ServerUrl[];
};

// ---- finding the cluster ----

/**
 * How a server learns its member id and its cluster. Except with `listed`, a data directory that
 * has been used already holds both, and the server contacts no one.
 */
export type Bootstrap =
  | ListedBootstrap
  /** The initial members of a new cluster, as in etcd's `--initial-cluster`. */
  | { readonly kind: 'new'; readonly cluster: ClusterConfig; readonly id: NodeId }
  /** Joins a running cluster through any of `endpoints`. */
  | {
      readonly kind: 'join';
      readonly endpoints: readonly string[];
      readonly isLearner: boolean;
      /** If true, the member must have been added already. Otherwise it adds itself. */
      readonly isAdded: boolean;
    }
  | Discovery
  | ReplicaBootstrap
  /** The settings cannot create a member. With an empty directory the start fails with `reason`. */
  | { readonly kind: 'restart-only'; readonly reason: string };

/** The members of a nodes.conf. A data directory that was created for others is rejected. */
export type ListedBootstrap = {
  readonly kind: 'listed';
  readonly cluster: ClusterConfig;
  readonly id: NodeId;
};

/** One of a set of interchangeable servers, such as the pods of a StatefulSet. */
export type ReplicaBootstrap = {
  readonly kind: 'replica';
  /** The peer addresses of the set, by ordinal. */
  readonly replicas: readonly ServerUrl[];
  /** This server's ordinal. It lies beyond `replicas` if the set has shrunk. */
  readonly ordinal: number;
};

/** How the members of a new cluster find each other. */
export type Discovery =
  /** Registers `peerUrls`, and waits until the expected number of members have done so. */
  | {
      readonly kind: 'registry';
      readonly registry: RegistryConfig;
      readonly peerUrls: readonly string[];
    }
  /** Reads the members from DNS SRV records. */
  | {
      readonly kind: 'srv';
      /** The record's name, such as `_kvorum._tcp.example.com`. */
      readonly record: string;
      /** Distinguishes clusters that have the same members. */
      readonly token: string;
      /** The DNS server as `address:port`; undefined uses the system's servers. */
      readonly server: string | undefined;
    };

/** A discovery registry, by the protocol that it is reached with. */
export type RegistryConfig = { readonly files: TlsFiles } & (
  | { readonly protocol: 'native'; readonly endpoint: string; readonly token: string }
  | { readonly protocol: 'v2'; readonly url: string }
  | {
      readonly protocol: 'v3';
      readonly origins: readonly string[];
      readonly token: string;
      readonly login?: { readonly user: string; readonly password: string } | undefined;
      readonly timeoutMs?: number;
    }
);

/** TLS files for a registry: the CA to trust and the client certificate. */
export type TlsFiles = {
  readonly caFile?: string | undefined;
  readonly certFile?: string | undefined;
  readonly keyFile?: string | undefined;
  /** Skips verification of the registry's certificate. */
  readonly skipVerify?: boolean;
};

// ---- parts of a server ----

/** Maximum open connections of a port: in total, and from one address. */
export type ConnectionLimits = { readonly inAll: number; readonly perAddress: number };

/** Settings of the gateway, which serves the client port. */
export type GatewayConfig = {
  /** Undefined derives the number of threads from the core count. */
  readonly threadCount: number | undefined;
  readonly connectionsMax: ConnectionLimits;
  readonly access: AccessRules;
  /** Undefined if tracing is off. */
  readonly tracing: Tracing | undefined;
  /** Whether the web UI is served. */
  readonly hasUi: boolean;
  /** Whether etcd's v2 API is served. */
  readonly hasV2: boolean;
  /** Whether etcd's MemberList call is served without a valid login. Default: false. */
  readonly hasPublicMemberList?: boolean;
  /** etcd's `--strict-reconfig-check`. Default: true. */
  readonly checksReconfiguration?: boolean;
  /** The etcd version that is reported to clients. */
  readonly release: EtcdRelease;
  /** If true, a port that cannot be opened is logged and does not stop the start. */
  readonly isOptional: boolean;
};

/** Settings of the DNS server. */
export type DnsConfig = {
  readonly listen: ServerUrl;
  /** Zones served from keys in SkyDNS format. If empty, all zones are served. */
  readonly zones: readonly string[];
  /** Milliseconds for which stale records are served without a quorum. */
  readonly staleMs: number;
  /** If true, a port that cannot be opened is logged and does not stop the start. */
  readonly isOptional: boolean;
};

/** How clients are authenticated. */
export type AuthConfig = {
  /** The base-2 logarithm of the number of rounds of a new password hash. */
  readonly bcryptCost: number;
  /** Milliseconds for which a simple token stays valid after its last use. */
  readonly tokenTtlMs: number;
  /** Undefined for simple tokens, which are kept in the store. */
  readonly jwt: JwtConfig | undefined;
};

/** How JWTs are signed and verified. Without a private key, the server only verifies them. */
export type JwtConfig = {
  readonly signMethod: string;
  readonly publicKeyFile: string | undefined;
  readonly privateKeyFile: string | undefined;
  readonly ttlMs: number;
};

/** Self-signed certificates, which encrypt traffic but authenticate no one. */
export type SelfSignedConfig = {
  readonly sides: readonly ('client' | 'peer')[];
  readonly validYears: number;
};

/** The format of log lines: JSON, or human-readable with or without colours. */
export type LogStyle = 'json' | 'plain' | 'coloured';

/** When a server's log file is rotated. A `daysMax` or `filesMax` of 0 means no limit. */
export type LogRotation = {
  readonly bytesMax: number;
  readonly daysMax: number;
  readonly filesMax: number;
};

/** Where log lines are written. */
export type LogOutput =
  'stdout' | 'stderr' | { readonly path: string; readonly rotation?: LogRotation | undefined };

/** A server's log. */
export type LogConfig = {
  readonly level: LogLevel;
  readonly style: LogStyle;
  readonly output: LogOutput;
  /** Further outputs, which receive the same lines. */
  readonly moreOutputs?: readonly LogOutput[];
  /** Whether to add the lines of etcd's log that scripts wait for. */
  readonly hasEtcdMessages?: boolean;
};

// ---- failures ----

/** The exit codes of a server process that did not stop gracefully. */
export const ServerExitCode = {
  /** The server could not start or cannot continue. */
  Failed: 1,
  /** The member was removed from its cluster, so a restart would not help. */
  Removed: 7,
} as const;
/** One of the values of ServerExitCode. */
export type ServerExitCode = (typeof ServerExitCode)[keyof typeof ServerExitCode];

/** A server cannot start. The message tells the operator what failed and what to do. */
export class ServerError extends Error {
  override readonly name = 'ServerError';
  readonly exitCode: ServerExitCode;

  constructor(message: string, exitCode: ServerExitCode = ServerExitCode.Failed) {
    super(message);
    this.exitCode = exitCode;
  }
}
