/** The machines of a run, and the partitions between them. */

import { Environment } from './environment.ts';
import type { Machine, Run } from './machine.ts';

/** The physical world of one run. */
export class Site extends Environment {
  readonly machines: Machine[] = [];
  /** The machines of the clusters that were forced from a copy, at other addresses. */
  readonly staging: Set<Machine> = new Set();
  /** Whether clients write to a cluster in which they find no data. */
  writesToEmpty = true;
  /** The machines that are cut off from the others. */
  #isolated: ReadonlySet<Machine> = new Set();
  readonly #healedMs: Map<string, number> = new Map();

  /** The processes whose node is up. */
  get runs(): readonly Run[] {
    return this.machines.flatMap(({ run }) => (run?.node === undefined ? [] : [run]));
  }

  /** The machines that are in use, apart from staging. */
  get production(): readonly Machine[] {
    return this.machines.filter((each) => each.flags !== undefined && !this.staging.has(each));
  }

  /** A machine that has never been used, if one is left. */
  get spare(): Machine | undefined {
    return this.machines.find(({ flags }) => flags === undefined);
  }

  /** Cuts these machines off from the others, and ends any earlier partition. */
  partition(isolated: readonly Machine[]): void {
    const before = this.#isolated;
    this.#isolated = new Set(isolated);
    for (const from of this.machines) {
      for (const to of this.machines) {
        if (!this.areConnected(from, to)) this.network.cut(from.host, to.host);
        else if (before.has(from) !== before.has(to)) {
          this.network.mend(from.host, to.host);
          this.#healedMs.set(`${from.port} ${to.port}`, this.world.nowMs);
        }
      }
    }
  }

  areConnected(one: Machine, other: Machine): boolean {
    return this.#isolated.has(one) === this.#isolated.has(other);
  }

  /** Returns since when two machines can reach each other, or infinity if they cannot. */
  connectedSinceMs(one: Machine, other: Machine): number {
    if (!this.areConnected(one, other)) return Number.POSITIVE_INFINITY;
    return this.#healedMs.get(`${one.port} ${other.port}`) ?? 0;
  }
}
