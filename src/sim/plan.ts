/** The parameters of a run: generated from its seed, and optionally overridden by a scenario. */

import type { ReadMode } from '../../include/node.ts';
import type { Random } from '../base/random.ts';
import type { Fault } from './faults/fault-kinds.ts';
import type { Load } from './workloads/sim-client.ts';
import type { NetworkProfile } from './world/network.ts';

/** The parameters of one run. */
export type Plan = {
  readonly nodeCount: number;
  /** Spare slots for members that join. */
  readonly spareCount: number;
  /** Longest pause between membership changes, in milliseconds; undefined disables them. */
  readonly changePauseMs: number | undefined;
  readonly clientCount: number;
  readonly networkProfile: NetworkProfile;
  readonly load: Load;
  readonly heartbeatMs: number;
  readonly electionMs: number;
  readonly reads: ReadMode;
  /** True if member clocks never jump, and drift only as far as read leases tolerate. */
  readonly hasSteadyClocks: boolean;
  readonly logEntriesKept: number;
  /** Entries that stay in memory, if lagging followers get the others from the WAL. */
  readonly tailEntriesMax?: number | undefined;
  readonly segmentBytes: number;
  readonly watchProgressMs: number;
  readonly diskMs: number;
  /** Mean milliseconds between two faults. */
  readonly faultPauseMs: number;
};

/** The settings for lease-based reads, and for ReadIndex reads confirmed by a quorum. */
export const READS_BY_LEASE = { reads: 'lease', hasSteadyClocks: true } as const;
const READS_BY_QUORUM = { reads: 'quorum', hasSteadyClocks: false } as const;

/** Overrides that focus a run on a particular situation. */
export type Scenario = {
  /** Parameters that replace the generated ones. */
  readonly plan: Partial<Omit<Plan, 'load'>>;
  readonly load?: Partial<Load>;
  /** The faults to enable: common ones by name, and its own. Default: a random subset. */
  readonly faults?: readonly (string | Fault)[];
  /** Enables authentication during the run, whatever the seed. */
  readonly enablesAuth?: boolean;
  /** Omits the auth and v2 workloads and the recovery phase. The run lasts until abandoned. */
  readonly isEndless?: boolean;
};

/** Generates the parameters of a run. */
export function generatePlan(random: Random): Plan {
  const { below } = random;
  const isFast = below(2) === 0;
  const isFrameWise = below(2) === 0;
  const hasChanges = below(2) === 0;
  return {
    nodeCount: [1, 3, 3, 3, 3, 5, 5, 7][below(8)]!,
    spareCount: hasChanges ? 1 + below(4) : 0,
    changePauseMs: hasChanges ? [1_000, 3_000, 8_000][below(3)]! : undefined,
    clientCount: 1 + below(3),
    networkProfile: {
      latencyMs: [0.1, 0.5, 2, 10][below(4)]!,
      jitterMs: [0.1, 1, 5, 20][below(4)]!,
      isFrameWise,
      lostPermille: isFrameWise ? [0, 5, 50][below(3)]! : 0,
      duplicatedPermille: isFrameWise ? [0, 5, 50][below(3)]! : 0,
      sendBufferBytes: [2_000, 64_000, 1_000_000][below(3)]!,
    },
    load: {
      keyCount: 2 + below(4),
      workers: 1 + below(3),
      pauseMs: [50, 200, 500][below(3)]!,
      watchers: 1 + below(3),
      leaseHolders: below(3),
      requestTimeoutMs: [1_000, 5_000, 10_000][below(3)]!,
      adminRequestOneIn: 40,
      paddingBytes: [0, 0, 600, 3_000][below(4)]!,
    },
    heartbeatMs: isFast ? 50 : 100,
    electionMs: isFast ? 400 : 1_000,
    ...READS_BY_QUORUM,
    logEntriesKept: [10, 100, 10_000][below(3)]!,
    segmentBytes: [256, 2_048, 16_384][below(3)]! * 1_024,
    watchProgressMs: 500 + below(3_000),
    diskMs: [0.05, 1, 5][below(3)]!,
    faultPauseMs: [300, 1_000, 3_000][below(3)]!,
  };
}
