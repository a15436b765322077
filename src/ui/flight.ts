/** Raft messages as the ring draws them. */

import type { RaftMessageView } from '../../include/raft-view.ts';

/** A group of messages in flight. */
export type Flight = RaftMessageView & {
  /** Unique among the flights drawn. */
  readonly key: string;
  /** Position along the link, from 0 to 1. */
  readonly progress: number;
  /** True if the messages will not arrive. */
  readonly isLost: boolean;
};
