/**
 * Checks that a history stops serving where the recovery rules say so. One member acknowledges
 * writes, so it leads a working majority. The other answers reads from a state that is neither
 * before nor after the leader's. It must stop if the leader is on a fork of its own history, is its
 * successor, or leaves it no majority.
 *
 * A cluster without client data must stop serving even if the member with data answers nothing.
 */

import { Role } from '../../../../include/node.ts';
import { PEER_SILENCE_MAX_MS, RECONNECT_MAX_MS } from '../../../../include/rpc.ts';
import { majorityOf } from '../../../../src/node/raft/quorum.ts';
import { incarnationRecord } from '../../../../src/node/raft/raft.ts';
import { must } from '../../../../src/sim/world/violation.ts';
import { type History, hasData, leadsTo, nameOf } from './histories.ts';
import type { Run } from './machine.ts';
import { isOfThisRelease } from './promises.ts';
import { Property } from './properties.ts';
import type { Site } from './site.ts';
import { SERVING_MS } from './workload.ts';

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
    const pairsOf = (leader: Run, others: readonly Run[]): Pair[] =>
      others.map((other) => {
        const known = this.#pairs.find((pair) => pair.leader === leader && pair.other === other);
        return known ?? { leader, other, sinceMs: world.nowMs };
      });
    this.#pairs = [
      ...serving(this.#acknowledgedMs).flatMap((leader) =>
        pairsOf(
          leader,
          readers.filter((other) => this.#areRivals(leader, other)),
        ),
      ),
      ...readers.filter(leadsEmptyCluster).flatMap((leader) =>
        pairsOf(
          leader,
          runs.filter((other) => this.#isSurvivor(leader, other)),
        ),
      ),
    ];
    for (const { leader, other, sinceMs } of this.#pairs) {
      const serves = ({ machine, state }: Run): string => `${machine.name} serves ${nameOf(state)}`;
      const detail = (): string => `${serves(leader)}, and ${serves(other)}`;
      const property = hasData(leader.state) ? Property.OneServes : Property.Yields;
      must(world.nowMs - sinceMs < NOTICE_MS_MAX, property, detail);
    }
    return this.#pairs.length > 0;
  }

  #areRivals(leader: Run, other: Run): boolean {
    if (leader.state === undefined || !hasData(other.state)) return false;
    if (this.#isRestoredInPlace(leader, other)) return true;
    if (!shareAddresses(leader.state.history, other.state.history)) return false;
    if (leadsTo(other.state, leader.state)) return false;
    if (leadsTo(leader.state, other.state)) return false;
    return this.#mustYield(leader, other) && this.#site.areConnected(leader.machine, other.machine);
  }

  /** Returns whether an operator has restored the leader where the other had a member. */
  #isRestoredInPlace(leader: Run, other: Run): boolean {
    const { history, configuration } = other.state!;
    const { machine, volume, state } = leader;
    if (volume.provenance.restoredMs === 0 || volume.isAutoRestored) return false;
    // A simulated previous release has today's rules, which stop nothing without the durations.
    if (!isOfThisRelease(leader) || !isOfThisRelease(other)) return false;
    // A restore that has waited beside the other must first serve for as long.
    if (leader.member!.cluster.tenure.current.ageMs === 0) return false;
    if (!state!.history.isRestoredFrom(history) || !other.dials(leader)) return false;
    const replaced = configuration.roster?.members.find(({ port }) => port === machine.port);
    if (replaced === undefined || !incarnationRecord(configuration, replaced.id)) return false;
    return this.#site.areConnected(machine, other.machine);
  }

  /** Returns whether the rules stop one of the two. Otherwise they only refuse each other. */
  #mustYield(leader: Run, other: Run): boolean {
    const { history } = leader.state!;
    const { history: own, configuration } = other.state!;
    if (history === own) return leader.dials(other) || other.dials(leader);
    if (own.descendsFrom(history)) return false;
    if (history.descendsFrom(own)) {
      const isRecorded = incarnationRecord(configuration, leader.member!.raft.id) !== undefined;
      return other.lists(leader) && isRecorded;
    }
    // Between a restore and any history but its source, the rules promise nothing.
    const isRestored = (each: History): boolean => each.bornId !== each.clusterId;
    if (isRestored(history.number > own.number ? history : own) || !leader.lists(other))
      return false;
    const { voters } = other.member!.raft.configuration;
    const rivals = this.#site.runs.filter((run) => {
      const isMet = other.lists(run) && this.#site.areConnected(run.machine, other.machine);
      return isMet && run.state?.history === history && voters.includes(run.member!.raft.id);
    });
    return voters.length === 1 || voters.length - rivals.length < majorityOf(voters.length);
  }

  #isSurvivor(leader: Run, other: Run): boolean {
    if (!hasData(other.state) || other.state.history === leader.state!.history) return false;
    if (!other.state.history.isAt(leader.clusterId)) return false;
    return other.lists(leader) && this.#site.areConnected(leader.machine, other.machine);
  }
}

function leadsEmptyCluster(run: Run): boolean {
  const isEmpty = run.state?.history.newest.revision === 1;
  return isEmpty && run.member!.raft.role === Role.Leader;
}

/** A copy has its own clients. A restore leaves behind the histories that began before it. */
function shareAddresses(one: History, other: History): boolean {
  const [earlier, later] = one.number < other.number ? [one, other] : [other, one];
  return !later.isCopy && earlier.isAt(later.clusterId);
}
