/**
 * The table of what the previous release (WIRE_VERSION_MIN) lacks. Re-exported by include/rpc.ts.
 *
 * To find out whether a feature is available, call `supports` with the version of whatever must
 * understand it: the cluster version for log entries and stored data, and the version in the HELLO
 * for the other side of a connection.
 */

/** The protocol version that introduced each feature. */
const SINCE_VERSION = {
  /** A client does not take the reply to ALARM_LIST as proof that the node has every write. */
  'early-alarm-list': 15,
  /** The reply to QUOTA_LIST ends with the ids of the limits. */
  'limit-ids': 15,
  /** ALARM_SET may mark an alarm as automatic, and members send ROOM. */
  room: 15,
  /** An introduction ends with the origin and the durations of the sender's history. */
  tenure: 15,
};

/** Something that a protocol version added. */
export type Feature = keyof typeof SINCE_VERSION;

/** Returns the protocol version that introduced a feature. */
export function sinceVersion(feature: Feature): number {
  return SINCE_VERSION[feature];
}

/** Returns whether a protocol version or a cluster version has a feature. */
export function supports(version: number, feature: Feature): boolean {
  return version >= SINCE_VERSION[feature];
}
