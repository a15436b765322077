/**
 * Checks the two promises of docs/internals/recovery.md. It goes by the writes that clients saw
 * acknowledged and by the processes that ran, never by what members measure, and excuses nothing.
 * The promises hold between members of this release.
 */

import { ConflictKind, type Incarnation, Role } from '../../../../include/node.ts';
import { PROTOCOL_VERSION } from '../../../../include/rpc.ts';
import { majorityOf } from '../../../../src/node/raft/quorum.ts';
import { must } from '../../../../src/sim/world/violation.ts';
import type { History } from './histories.ts';
import type { Run } from './machine.ts';
import { Property } from './properties.ts';
import type { Site } from './site.ts';
import { SERVING_MS } from './workload.ts';

/** A history that acknowledges no write for this long no longer has to count as working. */
const PAUSE_MS_MAX = 4_000;

/** An unbroken period in which a history has acknowledged writes. */
type Work = { readonly sinceMs: number; readonly lastMs: number; readonly leader: Run };

/** The majorities that have kept working. */
export class Promises {
  readonly #site: Site;
  readonly #numbered: ReadonlyMap<Incarnation, History>;
  readonly #work: Map<History, Work> = new Map();
  /** The processes whose conflict, and the histories whose beginning, has been checked. */
  readonly #judged: WeakSet<Run | History> = new WeakSet();

  constructor(site: Site, numbered: ReadonlyMap<Incarnation, History>) {
    this.#site = site;
    this.#numbered = numbered;
  }

  started(run: Run): void {
    if (run.member!.cluster.standing.conflict !== undefined) this.#judged.add(run);
  }

  acknowledged(leader: Run): void {
    const { history } = leader.state!;
    const { nowMs } = this.#site.world;
    const known = this.#work.get(history);
    const isUnbroken = known !== undefined && nowMs - known.lastMs < PAUSE_MS_MAX;
    const isCurrent = this.#membersOf(history).every(isOfThisRelease);
    const sinceMs = isUnbroken && isCurrent ? known.sinceMs : nowMs;
    this.#work.set(history, { sinceMs, lastMs: nowMs, leader });
  }

  /** Ends a history's period of work if the process leaves no majority running. */
  ending(run: Run): void {
    const { state } = run;
    if (state === undefined) return;
    const { voters } = state.configuration;
    const left = this.#membersOf(state.history).filter(
      (each) => each !== run && voters.includes(each.member!.raft.id),
    );
    if (left.length < majorityOf(voters.length)) this.#work.delete(state.history);
  }

  /** Call it after each event of a process. */
  observe(run: Run): void {
    if (run.member === undefined || run.state === undefined || !isOfThisRelease(run)) return;
    this.#checkStop(run);
    this.#checkBeginning(run);
  }

  #checkStop(run: Run): void {
    const { conflict } = run.member!.cluster.standing;
    if (conflict === undefined || this.#judged.has(run)) return;
    this.#judged.add(run);
    if (conflict.kind !== ConflictKind.Rival && conflict.kind !== ConflictKind.Superseded) return;
    const { history } = run.state!;
    const other = this.#numbered.get(conflict.history);
    if (other === undefined || other.origin === 'forced') return;
    const isProtected = this.#hasKeptWorking(history, run, other.beganMs);
    const detail = (): string => `${run.machine.name} of ${history.name} stops for ${other.name}`;
    must(!isProtected, Property.OnlyForceStops, detail);
  }

  #checkBeginning(run: Run): void {
    const { history } = run.state!;
    if (run.member!.raft.role !== Role.Leader || this.#judged.has(history)) return;
    this.#judged.add(history);
    if (history.origin === 'forced' || history.beganMs < run.startedMs) return;
    const caller = this.#site.runs.find((each) => {
      const other = each.state?.history;
      const sinceMs = this.#site.connectedSinceMs(each.machine, run.machine);
      const hasDialled = each.dials(run) && Math.max(each.startedMs, sinceMs) < run.startedMs;
      return (
        other && other !== history && hasDialled && this.#hasKeptWorking(other, each, run.startedMs)
      );
    });
    const detail = (): string =>
      `${run.machine.name} leads, although ${caller?.machine.name} dials it`;
    must(caller === undefined, Property.NoBeginningBeside, detail);
  }

  /** Returns whether a history has worked since before a time, and a member is part of that now. */
  #hasKeptWorking(history: History, { machine, startedMs, state }: Run, beforeMs: number): boolean {
    const work = this.#work.get(history);
    const { nowMs } = this.#site.world;
    if (work === undefined || work.sinceMs >= beforeMs || nowMs - work.lastMs > SERVING_MS)
      return false;
    const contactMs = Math.max(
      startedMs,
      this.#site.connectedSinceMs(machine, work.leader.machine),
    );
    return contactMs < work.lastMs && state!.atMs > contactMs;
  }

  #membersOf(history: History): readonly Run[] {
    return this.#site.runs.filter(({ state }) => state?.history === history);
  }
}

/** Returns whether a process exchanges tenures with its peers. */
export function isOfThisRelease({ protocolVersion }: Run): boolean {
  return protocolVersion === PROTOCOL_VERSION;
}
