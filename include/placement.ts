/** Zones and leader priorities (docs/operate/zones.md). */

/**
 * Where a member runs, and whether it should lead. A member's record omits the defaults. In a
 * membership change, an omitted field keeps its value.
 */
export type Placement = {
  /** The failure domain, such as `eu-west-1a`. Empty for none, which is the default. */
  readonly zone?: string;
  /** 0 to 100. Leadership moves to the healthy voter with the highest value. Default: 1. */
  readonly leaderPriority?: number;
};

/** Maximum length of a zone's name, as for the value of a Kubernetes label. */
export const ZONE_BYTES_MAX = 63;

/** The priority of a member that was given none. It lets one member be put last, or first. */
export const LEADER_PRIORITY_DEFAULT = 1;

/** The highest leader priority. */
export const LEADER_PRIORITY_MAX = 100;

/** Election timeouts for which a member must be healthy before its priority makes it the leader. */
export const PRIORITY_WAIT_ELECTIONS = 5;

/** Each failure of a member doubles that wait, at most this many times. */
export const PRIORITY_DOUBLINGS_MAX = 7;

/** Election timeouts after a member's last failure at which its failures are forgotten. */
export const PRIORITY_FORGET_ELECTIONS = 1_800;

/** Milliseconds for which priorities do not replace a leader that an operator has chosen. */
export const LEADER_HOLD_MS = 600_000;
