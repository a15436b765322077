/** The parts of a run that faults can act on. */

import type { SimCluster } from '../cluster/cluster.ts';
import type { SimClient } from '../workloads/sim-client.ts';
import type { SimNetwork } from '../world/network.ts';
import type { World } from '../world/world.ts';

/** The targets passed to every fault. */
export type FaultTargets = {
  readonly world: World;
  readonly network: SimNetwork;
  readonly cluster: SimCluster;
  /** Returns the live clients. */
  readonly clients: () => readonly SimClient[];
  /** Starts a new client to replace one that died. */
  readonly replace: (client: SimClient) => void;
};
