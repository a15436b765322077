/** Receives the events of all processes, and checks that each step they take has its evidence. */

import { ConflictKind, FaultKind, NodeFault } from '../../../../include/node.ts';
import { KvorumError } from '../../../../include/rpc.ts';
import type { Store } from '../../../../src/kvstore/store.ts';
import { wasRemoved } from '../../../../src/node/peers/roster.ts';
import { must } from '../../../../src/sim/world/violation.ts';
import { restoreAtFirstStart } from './auto-restore.ts';
import type { Backups } from './backups.ts';
import { Copies, loggedKeysOf } from './copies.ts';
import { type History, hasData, nameOf, type State, stateAt } from './histories.ts';
import type { Machine, Run, RunObserver } from './machine.ts';
import { Majorities } from './majorities.ts';
import { Prevailing } from './prevailing.ts';
import { Progress } from './progress.ts';
import { Promises } from './promises.ts';
import { Property, UndetectableCase } from './properties.ts';
import { Rivals } from './rivals.ts';
import type { Site } from './site.ts';
import { Tracker } from './tracker.ts';
import { isSilentReplacement } from './undetectable.ts';
import type { MemoryLoss, Volume } from './volume.ts';
import { startWorkload, type WorkloadObserver } from './workload.ts';

/** One opening of a volume. */
type Opening = { readonly number: number; readonly machine: Machine; readonly atMs: number };

/** The checker of one run. */
export class Checker implements RunObserver, WorkloadObserver {
  readonly tracker: Tracker;
  readonly copies: Copies;
  readonly backups: Backups;
  readonly progress: Progress;
  readonly #majorities: Majorities;
  readonly #promises: Promises;
  readonly #rivals: Rivals;
  readonly #prevailing: Prevailing;
  readonly #site: Site;
  readonly #openings: Opening[] = [];
  /** For each machine, the history in which it last held client data. */
  readonly #held: Map<Machine, History> = new Map();
  readonly #stamps: Map<number, Volume['provenance']['lineage']> = new Map();

  /** @param progressMsMax the time in which an intact majority must acknowledge a write */
  constructor(site: Site, backups: Backups, progressMsMax: number) {
    this.backups = backups;
    this.#site = site;
    this.tracker = new Tracker(site);
    this.#majorities = new Majorities(site, this.tracker.numbered);
    this.#promises = new Promises(site, this.tracker.numbered);
    this.copies = new Copies(site, this.tracker.excuses);
    this.progress = new Progress(site, progressMsMax);
    this.#rivals = new Rivals(site);
    this.#prevailing = new Prevailing(site, progressMsMax);
  }

  /** Runs the checks that have a deadline. Returns whether one of the deadlines is still open. */
  poll(): boolean {
    const isRivalServing = this.#rivals.check();
    const isLacking = this.#prevailing.check();
    return this.progress.check() || isRivalServing || isLacking;
  }

  /** Runs the checks at the end of a run. */
  finish(): void {
    this.copies.check();
    for (const run of this.#site.runs) {
      const member = run.member!;
      if (!member.isStopped && !member.isInstalling) this.tracker.compareHash(run, member.store);
    }
  }

  onStarting(run: Run): Promise<void> {
    return restoreAtFirstStart(this.#site, this.backups, run);
  }

  onOpening({ volume, machine, force }: Run): void {
    const { provenance } = volume;
    const { nowMs } = this.#site.world;
    must(provenance.mix !== 'unpaired', Property.OneLog, () => `${machine.name} mixes its disks`);
    const standIn = this.#openings.find((each) => {
      return each.machine === machine && each.number > provenance.lastRun;
    });
    const kind = memoryLossOf(volume, standIn !== undefined);
    if (kind !== undefined) {
      const earlier = provenance.memoryLoss?.excuse;
      const excuse = kind === 'rolled back' ? UndetectableCase.RolledBack : earlier;
      provenance.memoryLoss = { kind, sinceMs: nowMs, excuse };
    }
    if (standIn !== undefined && provenance.lastRun !== 0)
      provenance.replacedSinceMs = standIn.atMs;
    provenance.lastRun = this.#openings.length + 1;
    provenance.lineage.lastRun = provenance.lastRun;
    if (force)
      provenance.beforeForce ??= { incarnation: volume.directory.incarnation?.incarnation };
    this.#openings.push({ number: provenance.lastRun, machine, atMs: nowMs });
  }

  onStoreOpened(run: Run, store: Store): Store {
    const followed = this.tracker.follow(run, store);
    return {
      ...followed,
      installSnapshot: async () => {
        const before = run.state;
        this.copies.check();
        await followed.installSnapshot();
        this.copies.check(before !== undefined && isSilentReplacement(before, run.state!));
      },
    };
  }

  onUp(run: Run): void {
    run.volume.provenance.isWalDamaged = false;
    this.#promises.started(run);
    this.#majorities.started(run);
    this.tracker.excuses.started(run);
    this.tracker.started(run, run.member!);
    startWorkload(this.#site, run, this);
  }

  onSettled(run: Run): void {
    this.tracker.observe(run, run.member!);
    this.#checkConflict(run);
    this.#promises.observe(run);
    this.#majorities.observe(run);
    this.backups.follow(run);
    if (hasData(run.state)) this.#held.set(run.machine, run.state.history);
  }

  onSetAside({ machine }: Run, copy: Volume): void {
    const { length } = copy.storedKeys;
    const others = this.#site.machines.filter((each) => each !== machine && each.flags);
    const detail = (): string => {
      const intact = others.filter(({ volume: { provenance } }) => {
        return hasData(provenance.state) && !provenance.isWalDamaged;
      });
      const rest = `${intact.length} of ${others.length} others are intact`;
      return `${machine.name} moves ${length} keys aside; ${rest}`;
    };
    // The backup target still has the keys of an automatic restore that no client has written to.
    const isUnused = copy.isAutoRestored && !hasOwnWrites(copy.provenance.state);
    must(length === 0 || isUnused, Property.SetAside, detail);
    this.#site.volumes.add(copy);
  }

  onStamped({ machine }: Run, { directory, provenance }: Volume): void {
    const { incarnation } = directory.incarnation!;
    const lineage = this.#stamps.get(incarnation) ?? provenance.lineage;
    const detail = (): string => `${machine.name} writes ${incarnation} to a second directory`;
    must(lineage === provenance.lineage, Property.OneLog, detail);
    this.#stamps.set(incarnation, lineage);
  }

  onExit(run: Run, cause: unknown): boolean {
    const { volume, machine } = run;
    const { counters } = this.#site.world;
    // A join fails while the cluster has no leader, and a start or a stop on a full disk.
    if (run.clusterId === 0n && cause instanceof KvorumError) return true;
    if (volume.condition.isFull && isOutOfSpace(cause)) return true;
    if (!(cause instanceof NodeFault)) throw cause;
    counters.count(`exit: ${cause.kind}`);
    if (run.force !== undefined) return false;
    this.#promises.observe(run);
    this.#majorities.observe(run);
    if (cause.kind === FaultKind.MemberRemoved) this.#checkRemoval(run);
    else must(explainsExit(run, cause), Property.Stop, () => `${machine.name}: ${cause.message}`);
    return machine.volume !== volume;
  }

  onEnding(run: Run): void {
    run.volume.provenance.loggedKeys = loggedKeysOf(run);
    this.#promises.ending(run);
    this.backups.end(run);
  }

  onAcknowledged(run: Run, key: string): void {
    this.copies.acknowledged(run, key);
    this.progress.acknowledged(run);
    this.#rivals.acknowledged(run);
    this.#prevailing.acknowledged(run);
    this.#promises.acknowledged(run);
    this.#majorities.acknowledged(run);
  }

  onRead(run: Run, keyCount: number): void {
    const { machine, state, volume } = run;
    this.#rivals.answered(run);
    this.#prevailing.answered(run);
    const held = this.#held.get(machine);
    if (keyCount > 0 || held === undefined || volume.provenance.memoryLoss?.kind !== 'empty')
      return;
    if (state !== undefined && state.history !== held) return;
    const detail = (): string =>
      `${machine.name} had data of ${held.name}, and has ${nameOf(state)}`;
    must(false, Property.NoEmptyReads, detail);
  }

  /** Checks that the history which a conflict names, or the loss that causes it, exists. */
  #checkConflict(run: Run): void {
    const { member, machine, clusterId, state } = run;
    const kind = member!.cluster.standing.conflict?.kind;
    if (kind === undefined) return;
    const { histories, excuses } = this.tracker;
    const hasRival = histories.some(
      (each) =>
        each !== state?.history &&
        (each.clusterId === clusterId ||
          each.isAt(clusterId) ||
          state?.history.isAt(each.clusterId)),
    );
    const isBetweenHistories = kind === ConflictKind.Rival || kind === ConflictKind.Superseded;
    // Either side of a restore may give way. Promises checks which.
    const isRestoreMet =
      kind === ConflictKind.Rival
        ? run.volume.provenance.restoredMs > 0 || Boolean(state?.history.restoredFrom.length)
        : histories.some((each) => state !== undefined && each.isRestoredFrom(state.history));
    const isExplained =
      excuses.hasAny(clusterId) || (isBetweenHistories && (hasRival || isRestoreMet));
    must(isExplained, Property.Stop, () => `${machine.name} has the conflict ${kind}`);
  }

  #checkRemoval(run: Run): void {
    const own = hasLostForce(run) ? run.state!.history.ancestor : run.state?.history;
    const id = run.volume.identity?.nodeId ?? run.member!.raft.id;
    const isRemoved = this.tracker.histories.some((history) => {
      if (own !== undefined && !history.isCopy && history.isRestoredFrom(own)) return true;
      // A member without data cannot tell which history has reached it.
      const knowsHistory = own !== undefined && hasData(run.state);
      if (knowsHistory && !history.descendsFrom(own) && !history.isForcedUnrecorded) return false;
      if (history.isCopy && !history.hasTakenOver && history !== own) return false;
      if (history !== own && history.origin === 'forced') return true;
      return [...history.states.values()].some(({ configuration }) =>
        wasRemoved(configuration, id),
      );
    });
    const detail = (): string => `${run.machine.name} has ${nameOf(run.state)}`;
    must(isRemoved, Property.Removal, detail);
  }
}

/** Returns whether a client has written since a state's history began. */
function hasOwnWrites(state: State | undefined): boolean {
  return state !== undefined && state.revision > stateAt(state, 0).revision;
}

/** Returns whether a forced directory lost its WAL before its store had the forced entry. */
function hasLostForce({ state, volume }: Run): boolean {
  const isInherited = state?.history.ancestor?.states.has(state.checksum) === true;
  return isInherited && volume.provenance.memoryLoss?.kind === 'lost WAL';
}

function isOutOfSpace(cause: unknown): boolean {
  if (cause instanceof NodeFault && cause.kind === FaultKind.DiskFailed) return true;
  return cause instanceof Error && cause.message.includes('ENOSPC');
}

function memoryLossOf({ provenance }: Volume, hadStandIn: boolean): MemoryLoss['kind'] | undefined {
  if (provenance.lastRun !== provenance.lineage.lastRun) return 'rolled back';
  if (provenance.isWalDamaged) return 'lost WAL';
  if (!hadStandIn) return undefined;
  return provenance.lastRun === 0 ? 'empty' : 'returned';
}

/** Returns whether the simulator has done something to a directory that explains a fault. */
function explainsExit({ volume, machine }: Run, { kind }: NodeFault): boolean {
  const { isWalDamaged, mix } = volume.provenance;
  if (mix === 'unpaired') return true;
  switch (kind) {
    case FaultKind.StoreBehind:
      return mix === 'paired';
    case FaultKind.LogCorrupt:
      return isWalDamaged;
    case FaultKind.LogMissing:
      return isWalDamaged || mix === 'paired';
    case FaultKind.LogRolledBack:
      return false;
    case FaultKind.DirectoryForeign:
      return volume.identity !== undefined;
    default:
      return machine.volume !== volume;
  }
}
