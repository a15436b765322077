/** What a member contributes to the archive of `kvorum debug`. */

/** The longest CPU profile, in milliseconds. It bounds the samples that a thread keeps. */
export const PROFILE_MS_MAX = 60_000;

/** Milliseconds after its node's profile for which a member waits for a blocked thread. */
export const PROFILE_GRACE_MS = 5_000;

/** Milliseconds that a client allows an overloaded member for starting and ending its profiles. */
export const PROFILE_DELAY_MS_MAX = 60_000;

/** Requests a member's settings and, unless `profileMs` is 0, a CPU profile of each thread. */
export type DebugRequest = { readonly profileMs: number };

/** The CPU profile of one thread. */
export type ThreadProfile = {
  /** Unique within the member, such as `gateway-2`. */
  readonly thread: string;
  /** JSON in the format of Chrome DevTools. Empty if the thread has ended or was blocked. */
  readonly profile: Buffer;
};

/** A member's description of itself. It holds no password, token or key. */
export type DebugReport = {
  /** A JSON object: the versions, and the machine's resources. */
  readonly runtime: Buffer;
  /** A JSON object: the configuration with which the server runs. */
  readonly settings: Buffer;
  readonly profiles: readonly ThreadProfile[];
};

/** Builds the report of the server around a node. */
export type ReportOnServer = (request: DebugRequest) => Promise<DebugReport>;
