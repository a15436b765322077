/**
 * What an operator can see of a cluster's clients, and how to disconnect and block them.
 *
 * Each member accounts for the clients that are connected to it, and keeps its blocks in memory.
 * The member that receives a request passes it to all others and merges their replies, so nothing
 * here needs a quorum. No report contains a value.
 *
 * The type parameter `Key` is Buffer, or a base64 string in the web UI.
 */

/** Whole seconds over which the load of clients is averaged, besides the current one. */
export const LOAD_WINDOW_SECONDS = 5;

/** Maximum rows in each list of a report on clients. */
export const CLIENT_ROWS_MAX = 1_000;

/** Bytes of a key that a report on clients shows. The rest is cut off. */
export const REPORTED_KEY_BYTES_MAX = 256;

/** Maximum path segments by which the load of clients can be grouped. */
export const LOAD_DEPTH_MAX = 16;

/** Slow requests that a member remembers. A further one replaces the oldest. */
export const SLOW_REQUESTS_KEPT_MAX = 256;

/** Maximum blocked users and addresses. A further block is rejected. */
export const BLOCKS_MAX = 1_000;

/** Longest time for which a client can be blocked: one day. */
export const BLOCK_SECONDS_MAX = 86_400;

/** Longest time for which a rate limit delays a native client's request before it is rejected. */
export const RATE_DELAY_MAX_MS = 3_000;

/**
 * Ranges with a large response that a limit on bytes remembers until they are paid for. With fewer,
 * small requests pass their debt. With this many, all requests wait.
 */
export const LARGE_RANGES_MAX = 16;

/**
 * Maximum requests of a native connection that wait for a rate limit; further ones fail with
 * RateLimited. It is half of the requests in flight, which leaves the rest to keep-alives.
 */
export const RATE_DELAYED_MAX = 2_048;

/**
 * Maximum bytes of requests that wait for rate limits; further ones fail with RateLimited. Scales
 * with memory.
 */
export const RATE_DELAYED_BYTES_MAX = 32 * 1024 * 1024;

/** The parts of a report. */
export const CLIENT_PARTS = ['load', 'connections', 'watches', 'slowRequests', 'blocks'] as const;
/** One of CLIENT_PARTS. */
export type ClientPart = (typeof CLIENT_PARTS)[number];

/** The protocols of connections. gRPC uses HTTP/2. */
export const CLIENT_PROTOCOLS = ['native', 'http/2', 'http/1.1'] as const;
/** One of CLIENT_PROTOCOLS. */
export type ClientProtocol = (typeof CLIENT_PROTOCOLS)[number];

/** Identifies a client to an operator. */
export type ClientName = {
  /** The user, or without authentication the client certificate's common name. May be empty. */
  readonly user: string;
  /** The IP address, without the port. */
  readonly address: string;
};

/** Estimated rates per second. */
export type LoadRates = {
  readonly writes: number;
  readonly reads: number;
  /** Of requests, responses and events. */
  readonly bytes: number;
  /** Events delivered to watches. */
  readonly events: number;
  /** Attempts that a rate limit or a block rejected. */
  readonly rejected: number;
};

/** The load of a group of requests. Fields by which its list is not grouped are empty. */
export type ClientLoad<Key> = ClientName & LoadRates & { readonly prefix: Key };

/** An open connection. Its user is that of its latest authenticated request. */
export type ClientConnection<Key> = ClientName & {
  /** The member's node ID and a serial number, such as `2-17`. */
  readonly connection: string;
  readonly nodeId: number;
  readonly port: number;
  readonly protocol: ClientProtocol;
  readonly ageMs: number;
  /** Key, lease and watch requests since it was opened. */
  readonly requests: number;
  readonly watches: number;
  /** The prefix that has most of its recent load; empty if it has none. */
  readonly prefix: Key;
};

/** A client's use of a key range at a member. */
export type ClientRange<Key> = ClientName & {
  readonly nodeId: number;
  readonly key: Key;
  /** Empty for a single key. */
  readonly rangeEnd: Key;
};

/** An open watch, or a v2 wait. */
export type ClientWatch<Key> = ClientRange<Key> & {
  readonly connection: string;
  /** Revisions that the member has applied, and whose events it has yet to send to the watch. */
  readonly lag: number;
};

/** A request that was slow or timed out. A transaction has the range of its first operation. */
export type SlowRequest<Key> = ClientRange<Key> & {
  readonly type: string;
  readonly tookMs: number;
  /** Time since it ended. */
  readonly ageMs: number;
  readonly isTimedOut: boolean;
};

/** A blocked user or address; the other is empty. */
export type ClientBlock = ClientName & {
  readonly leftSeconds: number;
  /** The members that enforce it. */
  readonly nodeIds: readonly number[];
};

/** A member that a result does not cover. */
export type MissingMember = { readonly nodeId: number; readonly reason: string };

/** A report on clients. Parts that were not requested are empty. */
export type ClientsReport<Key> = {
  /** Load by prefix, user and address together. All load lists have the heaviest first. */
  readonly callers: readonly ClientLoad<Key>[];
  readonly prefixes: readonly ClientLoad<Key>[];
  readonly users: readonly ClientLoad<Key>[];
  readonly addresses: readonly ClientLoad<Key>[];
  /** Most requests first. */
  readonly connections: readonly ClientConnection<Key>[];
  /** Includes the connections beyond the limit. */
  readonly connectionCount: number;
  /** Largest lag first. */
  readonly watches: readonly ClientWatch<Key>[];
  /** Includes the watches beyond the limit. */
  readonly watchCount: number;
  /** Newest first. */
  readonly slowRequests: readonly SlowRequest<Key>[];
  /** All blocks, whatever the limit. */
  readonly blocks: readonly ClientBlock[];
  readonly missing: readonly MissingMember[];
};

/** What can be done to clients. A block also disconnects them. */
export const CLIENT_ACTIONS = ['disconnect', 'block', 'unblock'] as const;

/** How clients can be selected. A connection cannot be blocked. */
export const CLIENT_SELECTORS = ['user', 'address', 'connection'] as const;

/** Disconnects, blocks or unblocks clients. */
export type ClientControlRequest = {
  readonly action: (typeof CLIENT_ACTIONS)[number];
  readonly by: (typeof CLIENT_SELECTORS)[number];
  /** The user, address or connection. */
  readonly name: string;
  /** The duration of a block; otherwise 0. */
  readonly seconds: number;
  /** Leave out the other members. */
  readonly isLocal: boolean;
};

/** The effect of a ClientControlRequest. */
export type ClientControlResult = {
  /** Connections closed. */
  readonly disconnected: number;
  /** A member had a block for this user or address before. */
  readonly wasBlocked: boolean;
  readonly missing: readonly MissingMember[];
};

/** The kinds of ClientNotice. */
export const NoticeKind = { Opened: 1, Closed: 2, Paused: 3, Released: 4, CachedReads: 5 } as const;

/**
 * What a gateway reports to its node about a client connection. The node sends only Closed, to have
 * the gateway close a connection.
 */
export type ClientNotice =
  | {
      readonly kind: typeof NoticeKind.Opened;
      readonly address: string;
      readonly port: number;
      readonly protocol: ClientProtocol;
    }
  | { readonly kind: typeof NoticeKind.Closed }
  /** The gateway is about to cancel a watch until its client reads again. It stays listed. */
  | { readonly kind: typeof NoticeKind.Paused; readonly watchId: number; readonly next: number }
  /** A paused watch has ended, or is about to be created again. */
  | { readonly kind: typeof NoticeKind.Released; readonly watchId: number }
  /** A sample that stands for `count` v2 reads which the gateway served from its cache. */
  | {
      readonly kind: typeof NoticeKind.CachedReads;
      readonly path: string;
      readonly count: number;
      readonly eachBytes: number;
    };
