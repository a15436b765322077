/** The parts of a run that faults can act on. */

import type { SimCluster } from './cluster.ts';
import type { SimNetwork } from './network.ts';
import type { SimClient } from './sim-client.ts';
import type { World } from './world.ts';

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
