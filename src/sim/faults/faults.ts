/**
 * Injects random faults into members, clients, disks, clocks and the network until the fault phase
 * ends. Each seed enables its own subset of the kinds, so that particular combinations occur often.
 */

import type { Random } from '../../base/random.ts';
import type { Scenario } from '../plan.ts';
import { EventKind } from '../world/host.ts';
import { DIRECTORY_FAULTS } from './directory-faults.ts';
import { clearDiskFaults, FAULTS, type Fault } from './fault-kinds.ts';
import type { FaultTargets } from './fault-targets.ts';

/** The faults from which a run selects its subset. */
export const ALL_FAULTS: readonly Fault[] = [...FAULTS, ...DIRECTORY_FAULTS];

/** The fault injector of one run. */
export class FaultInjector {
  readonly #victims: FaultTargets;
  readonly #random: Random;
  readonly #kinds: readonly Fault[];
  readonly #pauseMs: number;
  #isOver = false;

  /**
   * @param pauseMs mean milliseconds between two faults
   * @param only the faults to enable; by default a random subset
   */
  constructor(targets: FaultTargets, random: Random, pauseMs: number, only?: Scenario['faults']) {
    this.#victims = targets;
    this.#random = random;
    this.#kinds =
      only === undefined
        ? ALL_FAULTS.filter(() => random.below(3) > 0)
        : [
            ...ALL_FAULTS.filter(({ name }) => only.includes(name)),
            ...only.filter((each) => typeof each !== 'string'),
          ];
    this.#pauseMs = pauseMs;
  }

  start(): void {
    const { world } = this.#victims;
    const inject = (): void => {
      if (this.#isOver) return;
      const fault = this.#generate();
      if (fault !== undefined) {
        const target = fault.inject(this.#victims, this.#random);
        if (target !== undefined) world.counters.count(fault.name);
        world.trace.note('world', `${fault.name}: ${target ?? 'nobody'}`);
      }
      world.after(undefined, this.#random.below(2 * this.#pauseMs), EventKind.Fault, inject);
    };
    world.after(undefined, this.#random.below(this.#pauseMs), EventKind.Fault, inject);
  }

  /** Ends all faults: restarts and thaws processes, and restores the network, disks and clocks. */
  end(): void {
    const { world, network, cluster, clients } = this.#victims;
    this.#isOver = true;
    world.trace.note('world', 'all is well from now on');
    network.heal();
    for (const node of cluster.nodes) {
      // A member with a corrupt store that has not been replaced by now is abandoned.
      if (node.isStoreCorrupted) node.retire('kill');
      node.onEvent = () => {};
      clearDiskFaults(node);
      if (node.process?.isFrozen) world.thaw(node.process);
      node.start();
    }
    for (const { process } of clients()) if (process.isFrozen) world.thaw(process);
    for (const time of cluster.times) time.setRate(1);
  }

  #generate(): Fault | undefined {
    const total = this.#kinds.reduce((sum, { weight }) => sum + weight, 0);
    if (total === 0) return undefined;
    let place = this.#random.below(total);
    return this.#kinds.find(({ weight }) => {
      place -= weight;
      return place < 0;
    });
  }
}
