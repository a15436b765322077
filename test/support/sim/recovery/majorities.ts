/**
 * Checks that a working majority of several members, which holds writes, stops for another history
 * only if that one has replaced it by a force or a restore, or is the one whose members it has
 * replaced, or from which it was restored.
 * A copy at another address is no reason, unless nothing shows that it is one.
 * A majority that is still starting or electing does not stop for a history that its wiped members
 * have begun.
 */

import { ConflictKind, type Incarnation } from '../../../../include/node.ts';
import { majorityOf } from '../../../../src/node/raft/quorum.ts';
import { must } from '../../../../src/sim/world/violation.ts';
import { type History, hasData } from './histories.ts';
import type { Run } from './machine.ts';
import { hasTakenPlaceIn } from './prevailing.ts';
import { Property, UndetectableCase } from './properties.ts';
import type { Site } from './site.ts';
import { isLikeRepeatedRestore } from './undetectable.ts';
import { SERVING_MS } from './workload.ts';

/** The working majorities, and the conflicts of their members. */
export class Majorities {
  readonly #site: Site;
  /** The last write of each history that needed several members. */
  readonly #writes: Map<History, { readonly leader: Run; readonly atMs: number }> = new Map();
  /** The histories by the numbers with which a conflict names them. */
  readonly #numbered: ReadonlyMap<Incarnation, History>;
  /** The processes whose conflict has been checked, or dates from an earlier process. */
  readonly #judged: WeakSet<Run> = new WeakSet();

  constructor(site: Site, numbered: ReadonlyMap<Incarnation, History>) {
    this.#numbered = numbered;
    this.#site = site;
  }

  started(run: Run): void {
    if (run.member!.cluster.standing.conflict !== undefined) this.#judged.add(run);
  }

  acknowledged(leader: Run): void {
    const { history, configuration } = leader.state!;
    if (configuration.voters.length < 2) return;
    this.#writes.set(history, { leader, atMs: this.#site.world.nowMs });
  }

  /** Checks a member's conflict, if it has a new one. Call it after each of its events. */
  observe(run: Run): void {
    const { member, state, machine } = run;
    if (member === undefined || state === undefined) return;
    const { conflict } = member.cluster.standing;
    if (conflict === undefined || this.#judged.has(run)) return;
    this.#judged.add(run);
    if (conflict.kind !== ConflictKind.Rival && conflict.kind !== ConflictKind.Superseded) return;
    const { history } = state;
    if (history.isCopy || history.isForked) return;
    const other = this.#numbered.get(conflict.history);
    const isMinorityLost =
      other !== undefined && hasTakenPlaceIn(other, history) && this.#keepsMajority(run);
    if (!isMinorityLost && !this.#isWorking(run)) return;
    if (other !== undefined && lists(other, run) && isLikeRepeatedRestore(history, other)) {
      this.#site.world.counters.count(UndetectableCase.RepeatedRestore);
      return;
    }
    // When in doubt, the restored side stops.
    if (other !== undefined && history.restoredFrom.includes(other) && lists(other, run)) return;
    const isReason =
      other !== undefined &&
      (!other.isCopy || other.hasTakenOver) &&
      (other.descendsFrom(history) ||
        other.isRestoredFrom(history) ||
        (hasTakenPlaceIn(history, other) && lists(other, run)));
    const name =
      other === undefined ? 'no history' : `${other.isCopy ? 'the copy ' : ''}${other.name}`;
    const detail = (): string =>
      `${machine.name} of ${history.name} stops as ${conflict.kind} for ${name}`;
    must(isReason, Property.KeepsServing, detail);
  }

  /** Returns whether most of several voters have run on nothing but their history's data. */
  #keepsMajority({ state, member }: Run): boolean {
    const { voters, roster } = member!.raft.configuration;
    const kept = this.#site.machines.filter(({ port, volume: { provenance } }) => {
      const isVoter = roster?.members.some(
        (each) => each.port === port && voters.includes(each.id),
      );
      const isSteady = !provenance.memoryLoss && !Number.isFinite(provenance.replacedSinceMs);
      return isVoter && isSteady && provenance.state?.history === state!.history;
    });
    return voters.length > 1 && hasData(state) && kept.length >= majorityOf(voters.length);
  }

  /** Returns whether a member is in contact with a leader that has just acknowledged a write. */
  #isWorking({ state, machine, startedMs }: Run): boolean {
    const site = this.#site;
    const write = this.#writes.get(state!.history);
    if (write === undefined || site.world.nowMs - write.atMs > SERVING_MS) return false;
    const { voters } = state!.configuration;
    const running = site.runs.filter(
      (run) => run.state?.history === state!.history && voters.includes(run.member!.raft.id),
    );
    if (running.length < majorityOf(voters.length)) return false;
    const contactMs = Math.max(startedMs, site.connectedSinceMs(machine, write.leader.machine));
    return !write.leader.process.isDead && contactMs < write.atMs && state!.atMs > contactMs;
  }
}

function lists({ newest }: History, { machine }: Run): boolean {
  return newest.configuration.roster?.members.some(({ port }) => port === machine.port) === true;
}
