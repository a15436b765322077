/**
 * Follows each member through the tree of states (histories.ts), and checks every step that creates
 * a history or forks one.
 */

import { type Incarnation, NO_NODE, Role } from '../../../../include/node.ts';
import type { Store } from '../../../../src/kvstore/store.ts';
import type { Member } from '../../../../src/node/member/member.ts';
import { entryAt, lastIndexOf, termAt } from '../../../../src/node/raft/log.ts';
import { must } from '../../../../src/sim/world/violation.ts';
import {
  checksumAfter,
  checksumOfBase,
  History,
  hasData,
  nameOf,
  type Origin,
  type State,
  stateAt,
} from './histories.ts';
import type { Machine, Run } from './machine.ts';
import { Property, UndetectableCase } from './properties.ts';
import type { Site } from './site.ts';
import { Excuses, isTakenOver } from './undetectable.ts';
import type { Volume } from './volume.ts';

/** A member's leader in one term. */
type Leadership = {
  readonly run: Run;
  readonly id: number;
  readonly term: number;
  readonly history: History;
};

/** A volume with data, and the machine on which it is mounted. */
type Survivor = { readonly machine: Machine; readonly volume: Volume; readonly history: History };

/** Applied entries between two comparisons of store hashes. */
const HASH_ENTRIES = 16;

/** The ground truth of a run. */
export class Tracker {
  readonly histories: History[] = [];
  /** The histories by the numbers with which members name them. */
  readonly numbered: Map<Incarnation, History> = new Map();
  readonly excuses: Excuses;
  readonly #site: Site;
  readonly #elections: Leadership[] = [];
  readonly #leaders: WeakMap<Member, Leadership> = new WeakMap();
  /** The processes that started on a directory that had never had a leader. */
  readonly #emptyRuns: WeakSet<Run> = new WeakSet();
  /** For each process, the other machines that had data when it started. */
  readonly #survivors: WeakMap<Run, readonly Survivor[]> = new WeakMap();
  /** The states of the snapshots that members have sent, by `describe`. */
  readonly #exported: Map<string, State> = new Map();

  constructor(site: Site) {
    this.#site = site;
    this.excuses = new Excuses(site);
  }

  /** Wraps a store that has just been opened, so that its state is followed. */
  follow(run: Run, store: Store): Store {
    const { provenance } = run.volume;
    if (provenance.beforeForce === undefined) this.#locate(run, store);
    if (run.state === undefined && store.applied().index === 0) this.#emptyRuns.add(run);
    return {
      ...store,
      setApplied: (position) => {
        store.setApplied(position);
        if (provenance.beforeForce === undefined) this.#applied(run, store);
      },
      exportSnapshot: async (...parameters) => {
        const reader = await store.exportSnapshot(...parameters);
        const state = run.state && stateAt(run.state, reader.applied.index);
        if (state !== undefined)
          this.#exported.set(describe(reader.applied, reader.revision), state);
        return reader;
      },
      installSnapshot: async () => {
        await store.installSnapshot();
        this.#reach(run, this.#exported.get(describe(store.applied(), store.revision()))!, store);
      },
    };
  }

  /** Handles a node that has started. A forced one begins a history. */
  started(run: Run, { raft, store }: Member): void {
    this.#survivors.set(run, this.#findSurvivors(run));
    const { provenance } = run.volume;
    const { beforeForce } = provenance;
    if (beforeForce === undefined) return;
    provenance.beforeForce = undefined;
    // A force has no effect on a member that is alone already, or if it is refused or interrupted.
    const isRenewed = beforeForce.incarnation !== run.volume.directory.incarnation?.incarnation;
    const isAlone = raft.progress.size === 1 && lastIndexOf(raft.log) > 0;
    const isCopy = this.#site.staging.has(run.machine);
    if (!isAlone || !(isRenewed || isCopy)) return this.#locate(run, store);
    const rival = this.histories.find(({ newest }) => hasData(newest));
    const detail = (): string => `${run.machine.name}, although ${rival?.name} has data`;
    // To a sole founder, a forced start on an empty directory is its first start.
    const { flags } = run.machine;
    const isFounding = flags?.kind === 'listed' && flags.cluster.nodes.length === 1;
    must(!this.#emptyRuns.has(run) || isFounding || !rival, Property.ForcedHasData, detail);

    // A bump applies the forced entry, at an index that a lost WAL may have held too.
    const { index, term } = store.applied();
    const found = run.state && stateAt(run.state, index);
    const before = found?.index === index && found.term !== term ? found.parent : found;
    const history = this.#createHistory(run, 'forced', before?.history);
    history.isCopy = isCopy;
    history.isForcedUnrecorded = raft.configuration.incarnations === undefined;
    const inherited = before && history.inherit(before);
    provenance.memoryLoss = undefined;
    provenance.state =
      inherited?.index === index
        ? inherited
        : history.add(inherited, checksumOfBase(store), store, this.#site.world.nowMs);
  }

  /** Notices a member's election or new leader. Call it after each of its events. */
  observe(run: Run, member: Member): void {
    const { raft, store } = member;
    this.excuses.observe(run);
    const { history: number } = member.cluster.standing;
    if (number && run.state) this.numbered.set(number, run.state.history);
    const known = this.#leaders.get(member);
    if (raft.leader === NO_NODE || (known?.term === raft.term && known.id === raft.leader)) return;
    if (member.isInstalling) return;
    if (raft.role === Role.Leader) this.#elected(run, member);
    const candidates = this.#elections.filter(
      (each) => each.term === raft.term && each.id === raft.leader,
    );
    const listing = candidates.filter((each) => each.run === run || each.run.lists(run));
    const leadership =
      listing.findLast((each) => !each.run.process.isDead) ?? listing.at(-1) ?? candidates.at(-1)!;
    this.#leaders.set(member, leadership);
    if (leadership.history.isCopy && !this.#site.staging.has(run.machine)) {
      must(isTakenOver(run), Property.KeepsServing, () => `${run.machine.name} follows a copy`);
      leadership.history.hasTakenOver = true;
      this.#site.world.counters.count(UndetectableCase.TakenOver);
    }
    // Histories may share their first entries. A member with only those is in its leader's.
    const { provenance } = run.volume;
    const checksum = run.state?.checksum ?? checksumOfBase(store);
    provenance.state = leadership.history.states.get(checksum) ?? run.state;
  }

  /** Compares the hash of a member's store with that of the others in the same state. */
  compareHash(run: Run, store: Store): void {
    const { state } = run;
    if (state?.index !== store.applied().index) return;
    const hash = store.hash();
    state.hash ??= hash;
    const detail = (): string => `${run.machine.name} has another hash in ${nameOf(state)}`;
    must(state.hash === hash, Property.Agreement, detail);
  }

  /** Finds the state of a store that has just been opened. */
  #locate(run: Run, store: Store): void {
    const applied = store.applied();
    const own = run.state && stateAt(run.state, applied.index);
    const isOwn = own?.index === applied.index && own.term === applied.term;
    if (isOwn || own === undefined) run.volume.provenance.state = own;
    else run.volume.provenance.state = this.#exported.get(describe(applied, store.revision()));
  }

  #elected(run: Run, { raft, store }: Member): void {
    const base = store.applied().index;
    const isFirst = run.state?.parent === undefined && termAt(raft.log, base + 1) === raft.term;
    if (isFirst && run.state?.history.origin !== 'forced') {
      this.#checkAllAnswered(run, base === 0);
      if (base === 0) this.#checkFounding(run, raft.id, raft.term);
      const history = this.#createHistory(run, base === 0 ? 'founded' : 'restored');
      const { nowMs } = this.#site.world;
      run.volume.provenance.state = history.add(undefined, checksumOfBase(store), store, nowMs);
    }
    this.#elections.push({ run, id: raft.id, term: raft.term, history: run.state!.history });
  }

  #findSurvivors(run: Run): readonly Survivor[] {
    return this.#site.machines.flatMap((machine) => {
      const { volume } = machine;
      const { state } = volume.provenance;
      const isOther = machine !== run.machine && hasData(state);
      // A restore that has never had a leader holds only what the backup holds.
      return isOther && state.parent !== undefined
        ? [{ machine, volume, history: state.history }]
        : [];
    });
  }

  /**
   * Checks that no listed member has had data ever since the leader of a new history started. Such
   * a member cannot have answered that it is empty, whether it was reachable or not.
   */
  #checkAllAnswered(leader: Run, isEmpty: boolean): void {
    const { machine, volume, member, clusterId } = leader;
    const awaitsAll = isEmpty ? !machine.options.settings.assumesOneHost : volume.isAutoRestored;
    if (!awaitsAll) return;
    const listed = member!.raft.configuration.roster?.members ?? [];
    const { bornId = clusterId } = volume.identity!;
    const survivor = this.#survivors
      .get(leader)
      ?.find(({ machine: other, volume: kept, history }) => {
        const isListed = listed.some(({ port }) => port === other.port);
        const isKept = other.volume === kept && kept.provenance.state?.history === history;
        return isListed && isKept && history.isAt(bornId);
      });
    const detail = (): string => `${machine.name} leads without ${survivor?.machine.name}`;
    must(survivor === undefined, Property.AllFounders, detail);
    this.#site.world.counters.count('history begins after all have answered');
  }

  /** Checks that no survivor could have warned the empty members that have elected a leader. */
  #checkFounding(leader: Run, id: number, term: number): void {
    const site = this.#site;
    if (!this.histories.some(({ newest }) => hasData(newest))) return;
    const voters = site.runs.filter(({ member, clusterId }) => {
      return (
        clusterId === leader.clusterId && member?.raft.term === term && member.raft.vote === id
      );
    });
    for (const voter of voters) {
      const shown = this.excuses
        .witnessedStates(voter)
        .find((state) => hasData(state) && state.history.isAt(leader.clusterId));
      const detail = (): string =>
        `${voter.machine.name} votes, although a connected peer has ${nameOf(shown)}`;
      must(shown === undefined, Property.Founding, detail);
    }
    site.world.counters.count(UndetectableCase.Unwitnessed);
  }

  #createHistory(run: Run, origin: Origin, ancestor?: History): History {
    const { world } = this.#site;
    const history = new History(origin, this.histories.length, run.volume.identity!, ancestor);
    history.beganMs = world.nowMs;
    history.isAutoRestored = origin === 'restored' && run.volume.isAutoRestored;
    if (run.volume.provenance.restoredMs > 0) {
      const named = run.volume.directory.open().ancestors();
      const known = named.flatMap((each) => this.numbered.get(each.history) ?? []);
      history.restoredFrom = known.filter((each) => !history.descendsFrom(each));
    }
    this.histories.push(history);
    world.counters.count(`history ${origin}`);
    world.trace.note(run.machine.name, `* begins the history ${history.name}`);
    return history;
  }

  #applied(run: Run, store: Store): void {
    const { raft } = run.member!;
    const parent = run.state!;
    const { history } = parent;
    const checksum = checksumAfter(parent, entryAt(raft.log, store.applied().index));
    const known = history.states.get(checksum);
    const state = known ?? history.add(parent, checksum, store, this.#site.world.nowMs);
    if (known === undefined && parent.children.length > 1) this.#checkFork(run, state, raft.term);
    this.#reach(run, state, store);
  }

  #checkFork(run: Run, state: State, term: number): void {
    const { world } = this.#site;
    const lost = state.parent!.children[0]!;
    const excuse = this.excuses.excuseFork(lost, [state.term, term, lost.term]);
    const detail = (): string =>
      `${run.machine.name} applies ${nameOf(state)} over ${nameOf(lost)}`;
    must(excuse !== undefined, Property.NoFork, detail);
    state.history.isForked = true;
    world.counters.count(excuse);
    world.trace.note(run.machine.name, `* ${detail()}`);
  }

  #reach(run: Run, state: State, store: Store): void {
    const { provenance } = run.volume;
    provenance.state = state;
    if (state.atMs > (provenance.memoryLoss?.sinceMs ?? 0)) provenance.memoryLoss = undefined;
    const revision = store.revision();
    const isSame = revision === state.revision && store.compactRevision() === state.compactRevision;
    const detail = (): string =>
      `${run.machine.name} has revision ${revision} in ${nameOf(state)}, not ${state.revision}`;
    must(isSame, Property.Agreement, detail);
    if (state.index % HASH_ENTRIES === 0) this.compareHash(run, store);
  }
}

/** Returns a text that tells the states of different histories apart. */
function describe(applied: ReturnType<Store['applied']>, revision: number): string {
  const { index, term, configuration } = applied;
  return JSON.stringify([index, term, revision, configuration.voters, configuration.incarnations]);
}
