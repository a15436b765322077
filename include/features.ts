/**
 * The table of what each protocol version adds. Re-exported by include/rpc.ts.
 *
 * To find out whether a feature is available, call `supports` with the version of whatever must
 * understand it: the cluster version for log entries and stored data, and the version in the HELLO
 * for the other side of a connection.
 */

import { FRAMES_BY_VERSION, type FrameType } from './messages.ts';

/** The protocol version that introduced each feature, other than a frame type. */
const FEATURES = {
  /**
   * The limits on cached responses across all sessions. Eviction follows log order, so all members
   * must start at the same entry.
   */
  'response-limits': 3,
  /** A member accepts a snapshot that its log already covers. */
  repair: 3,
  /** Keys longer than OLD_KEY_BYTES_MAX. */
  'long-keys': 5,
  /** Requests beyond REQUEST_BYTES_MAX and TXN_OPS_MAX. */
  'larger-requests': 5,
  /** Data directories have incarnations (incarnation.ts). */
  incarnations: 6,
  /** Member records and membership changes may carry URLs. */
  'member-urls': 6,
  /** Clients can decode the STALLED alarm. */
  'stalled-alarm': 6,
  /** Watches handle a revision that deletions share. */
  'shared-deletions': 6,
  /** TXN_COPIED_BYTES_MAX applies. */
  'copied-bytes-limit': 6,
  /** Large v2 directories are removed in steps, with stored progress. */
  'v2-stepped-removal': 6,
  /** Snapshot files have format 2. */
  'snapshot-format-2': 6,
  /** An introduction carries Evidence, and the HELLO to a client carries the lineage. */
  standing: 7,
  /** Members may have a zone or a leader priority. */
  placement: 7,
  /** Quotas and rate limits. */
  quotas: 7,
  /** Leaders write stamps, and stores index them (revision-times.ts). */
  stamps: 7,
  /** A joining server that knows the cluster id finds a started member. */
  'joiner-lookup': 7,
  /** An introduction carries ClusterIds. */
  'cluster-ids': 8,
  /** A full quota admits the claims of a work queue's jobs. */
  'job-markers': 8,
  /** A watch can be marked as resumed. */
  'resumed-watch': 8,
  /** A client expects a list of leases to be denied unless it is complete or marked as partial. */
  'denied-leases': 8,
  /** Under a full quota, deleting a job pays for no other key while a marker of it remains. */
  'orphaned-markers': 9,
  /** A list of leases says whether it left some out. */
  'partial-leases': 9,
  /** A member applies `--strict-reconfig-check`, and its status says if that is turned off. */
  'reconfiguration-check': 9,
  /** A vacant replica answers a probe with ReplicaVacant. */
  'vacant-code': 10,
  /** The reply to a filtered range has the checksum of the user's read permissions. */
  'filter-checksum': 12,
  /** A node sends a snapshot twice on request, so that the client can measure it first. */
  'snapshot-preview': 12,
  /** A snapshot for a peer begins with the sizes of its tables. */
  'peer-snapshot-sizes': 12,
  /** A Replay may have more than COPY_CHANGES_MAX changes. */
  'large-replays': 12,
  /** A restored store skips revisions at its first stamp, and reads of skipped revisions fail. */
  'skipped-revisions': 13,
  /** A cluster can be fenced (copy.ts), and its status says so. */
  fence: 13,
};

/** Something that a protocol version added: a named feature, or a frame or entry type. */
export type Feature = keyof typeof FEATURES | FrameType;

const SINCE_VERSION = { ...FEATURES } as Record<Feature, number>;
for (const [version, frames] of Object.entries(FRAMES_BY_VERSION)) {
  for (const type of Object.values(frames)) SINCE_VERSION[type] = Number(version);
}

/** Returns the protocol version that introduced a feature. */
export function sinceVersion(feature: Feature): number {
  return SINCE_VERSION[feature];
}

/** Returns whether a protocol version or a cluster version has a feature. */
export function supports(version: number, feature: Feature): boolean {
  return version >= SINCE_VERSION[feature];
}
