/** The options of a channel and of a router. */

import type { ClientEvent } from '../../../include/client.ts';
import type { Clock } from '../../base/clock.ts';
import type { Random } from '../../base/random.ts';
import type { Credentials } from './credentials.ts';
import type { Endpoint } from './endpoint.ts';
import type { DialOptions } from './link.ts';

/** Options for creating a channel. */
export type ChannelOptions = DialOptions & {
  readonly clock: Clock;
  /** The cluster to accept. Defaults to that of the first response. */
  readonly clusterId?: bigint | undefined;
  /** Wait beyond the deadline for keys that the node is reading, as etcd does; see isBeingRead. */
  readonly awaitsReads?: boolean;
  /** Give writes session sequence numbers, so that retries are deduplicated. */
  readonly hasSessions: boolean;
  /** Keep the order of writes; see write-order.ts. Not for many unrelated callers. */
  readonly ordersWrites?: boolean;
  /** Login credentials. The client is anonymous if omitted. */
  readonly credentials?: Credentials | undefined;
  /** Largest write that the nodes accept. Defaults to REQUEST_BYTES_MAX. */
  readonly requestBytesMax?: number | undefined;
  readonly random: Random;
  readonly onEvent: (event: ClientEvent) => void;
};

/** Options for creating a router. */
export type RouterOptions = ChannelOptions & {
  /** At least one. */
  readonly endpoints: readonly Endpoint[];
  /** Continue after a restore or force of the cluster; see history-guard.ts. */
  readonly followsRestores?: boolean;
  /** Request the member list on each new connection. Applies only with a single endpoint. */
  readonly discoversMembers?: boolean;
  /** Reads and watches prefer the members of this zone; see zone-preference.ts. */
  readonly zone?: string | undefined;
};
