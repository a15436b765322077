/**
 * Checks that two histories do not go on serving under one cluster id once their members can reach
 * each other. One member acknowledges writes, so it leads a working majority. The other answers
 * reads from a state that is neither before nor after the leader's, and one of them lists the
 * other's address.
 */

import { PEER_SILENCE_MAX_MS, RECONNECT_MAX_MS } from '../../../include/rpc.ts';
import { must } from '../../../src/sim/world/violation.ts';
import { hasData, leadsTo, nameOf } from './histories.ts';
import type { Run } from './machine.ts';
import { Property } from './properties.ts';
import type { Site } from './site.ts';
import { isOldRelease } from './undetectable.ts';
import { REQUEST_PAUSE_MS } from './workload.ts';

/** A member counts as serving for this long after a response. */
const SERVING_MS = 1.5 * REQUEST_PAUSE_MS;

/** The time to drop a dead connection, to dial again and to stop. */
const NOTICE_MS_MAX = PEER_SILENCE_MAX_MS + RECONNECT_MAX_MS + SERVING_MS + 500;

type Pair = { readonly leader: Run; readonly other: Run; readonly sinceMs: number };

/** The pairs of members that serve different histories. */
export class Rivals {
  readonly #site: Site;
  readonly #acknowledgedMs: WeakMap<Run, number> = new WeakMap();
  readonly #answeredMs: WeakMap<Run, number> = new WeakMap();
  #pairs: readonly Pair[] = [];

  constructor(site: Site) {
    this.#site = site;
  }

  acknowledged(run: Run): void {
    this.#acknowledgedMs.set(run, this.#site.world.nowMs);
  }

  answered(run: Run): void {
    this.#answeredMs.set(run, this.#site.world.nowMs);
  }

  /** Checks the deadline of each pair. Returns whether there is any pair. */
  check(): boolean {
    const { runs, world } = this.#site;
    const serving = (times: WeakMap<Run, number>): readonly Run[] =>
      runs.filter((run) => world.nowMs - (times.get(run) ?? -SERVING_MS) < SERVING_MS);
    const readers = serving(this.#answeredMs);
    this.#pairs = serving(this.#acknowledgedMs).flatMap((leader) =>
      readers
        .filter((other) => this.#areRivals(leader, other))
        .map((other) => {
          const known = this.#pairs.find((pair) => pair.leader === leader && pair.other === other);
          return known ?? { leader, other, sinceMs: world.nowMs };
        }),
    );
    for (const { leader, other, sinceMs } of this.#pairs) {
      const serves = ({ machine, state }: Run): string => `${machine.name} serves ${nameOf(state)}`;
      const detail = (): string => `${serves(leader)}, and ${serves(other)}`;
      must(world.nowMs - sinceMs < NOTICE_MS_MAX, Property.OneServes, detail);
    }
    return this.#pairs.length > 0;
  }

  #areRivals(leader: Run, other: Run): boolean {
    if (leader.clusterId !== other.clusterId || !hasData(other.state)) return false;
    if (leader.state === undefined || leadsTo(other.state, leader.state)) return false;
    if (leadsTo(leader.state, other.state) || isOldRelease(leader) || isOldRelease(other))
      return false;
    const isListed = leader.dials(other) || other.dials(leader);
    return isListed && this.#site.areConnected(leader.machine, other.machine);
  }
}
