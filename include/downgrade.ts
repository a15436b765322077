/**
 * Downgrade: lowers the cluster version so that members of the previous release can join.
 * Re-exported by include/kvstore.ts.
 *
 * A downgrade is rejected while the store holds data that the target release does not support. Once
 * it is enabled, no entry that needs a newer version enters the log until the downgrade is
 * cancelled or all members are upgraded again.
 */

/** The downgrade operation (etcd DowngradeRequest). The values are used on the wire. */
export const DowngradeAction = { Validate: 0, Enable: 1, Cancel: 2 } as const;
/** One of the values of DowngradeAction. */
export type DowngradeAction = (typeof DowngradeAction)[keyof typeof DowngradeAction];

/** Validates, enables or cancels a downgrade. */
export type DowngradeRequest = {
  readonly action: DowngradeAction;
  /** The protocol version of the target release; 0 for Cancel. */
  readonly version: number;
};

/** The result of a downgrade request. `clusterVersion` is the version before the request. */
export type DowngradeResult = { readonly revision: number; readonly clusterVersion: number };
