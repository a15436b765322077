/**
 * Gathers the facts for a diagnosis with the production readers, and notes beside them which
 * acknowledged writes each source really holds.
 */

import type { OperatorClient } from '../../../../../include/client.ts';
import { NO_NODE } from '../../../../../include/node.ts';
import { ErrorCode, KvorumError } from '../../../../../include/rpc.ts';
import {
  BLANK_SOURCE,
  type Caller,
  type Facts,
  type Findings,
  mergeFindings,
  type Source,
  withoutDuplicates,
} from '../../../../../src/diagnose/facts.ts';
import { describeSnapshot, describeTarget } from '../../../../../src/diagnose/read-archives.ts';
import { describeFiles, homeOfNodeDir } from '../../../../../src/diagnose/read-directory.ts';
import { queryMembers } from '../../../../../src/diagnose/read-members.ts';
import { stateOf } from '../../../../../src/diagnose/read-state.ts';
import { openStore, type Store } from '../../../../../src/kvstore/store.ts';
import { createMemoryLocation } from '../../../../../src/sim/disk/memory-base.ts';
import type { Stage } from '../accidents.ts';
import { TARGET } from '../backups.ts';
import { heldKeysOf } from '../copies.ts';
import type { History, State } from '../histories.ts';
import type { Machine } from '../machine.ts';
import { report } from '../operator.ts';
import { DATA_DIR, keysIn, type Tables, type Volume } from '../volume.ts';
import type { Workstation } from './workstation.ts';

/** A source that the operator gave, with the acknowledged writes in it. */
export type Holding = {
  readonly source: Source;
  readonly keys: ReadonlySet<string>;
  readonly history: History | undefined;
  /** Undefined for a snapshot or a timeline. */
  readonly machine?: Machine;
  readonly volume?: Volume;
  /** The state of the snapshot, or of the volume at the time of the diagnosis. */
  readonly state?: State | undefined;
};

/** The input of a diagnosis, and the truth about it. */
export type Evidence = { readonly facts: Facts; readonly holdings: readonly Holding[] };

/** Reads the directories and members of the given machines, and some of the backups. */
export async function gatherEvidence(
  stage: Stage,
  workstation: Workstation,
  machines: readonly Machine[],
): Promise<Evidence> {
  const { site, copies } = stage;
  const givesAsides = !site.oneIn(3);
  const found = await readArchives(stage);
  for (const machine of machines) {
    const asides = [...machine.asides].filter(([, each]) => givesAsides && site.volumes.has(each));
    for (const [name, volume] of [['', machine.volume] as const, ...asides]) {
      if (name !== '' && volume === machine.volume) continue;
      const keys = new Set(heldKeysOf(site, volume));
      found.push({
        source: await readVolume(machine, volume, name),
        keys,
        history: volume.provenance.state?.history,
        machine,
        volume,
        state: volume.provenance.state,
      });
    }
  }
  const holdings = found.map((each) => ({
    ...each,
    keys: new Set([...each.keys].filter((key) => copies.acknowledgedKeys.has(key))),
  }));
  const members = await readMembers(stage, workstation, machines);
  const files = { sources: holdings.map(({ source }) => source), unreadable: [] };
  const confs = site.production.flatMap(({ flags }) =>
    flags?.kind === 'listed' ? [flags.cluster] : [],
  );
  const caller: Caller = {
    conf: confs.length > 0 && !site.oneIn(3) ? site.pick(confs) : undefined,
    paths: [],
    clientFlags: [],
    backupFlags: [],
    scheme: 'http',
    asideName: 'set-aside-now',
  };
  return { facts: { ...withoutDuplicates(mergeFindings([files, members])), caller }, holdings };
}

async function readArchives({ site, backups }: Stage): Promise<Holding[]> {
  const found: Holding[] = [];
  for (const { location, clusterId, tables, state } of site.sample(
    backups.snapshots,
    site.random.below(3),
  )) {
    const store = await openTables(tables);
    const saved = { clusterId, applied: store.applied(), revision: store.revision() };
    found.push({
      source: describeSnapshot(location, saved),
      history: state?.history,
      state,
      keys: new Set(keysIn(tables)),
    });
  }
  const timelines = (await describeTarget(TARGET, backups.target))?.sources ?? [];
  if (timelines.length > 1) report(site, 'diagnosis with several timelines');
  for (const source of timelines) {
    const archive = await backups.read(source.timeline, { index: source.lastIndex });
    found.push({
      source,
      history: backups.periods.get(source.timeline)?.history,
      keys: new Set(typeof archive === 'string' ? [] : keysIn(archive.tables)),
    });
  }
  return found;
}

/** @param asideName empty for the machine's own directory */
async function readVolume(machine: Machine, volume: Volume, asideName: string): Promise<Source> {
  const blank: Source = {
    ...BLANK_SOURCE,
    kind: asideName === '' ? 'directory' : 'set-aside',
    location: asideName === '' ? DATA_DIR : `${DATA_DIR}/${asideName}`,
    home: homeOfNodeDir(DATA_DIR),
  };
  const { identity, timeline, directory, disk, home } = volume.copy();
  if (identity === undefined) return blank;
  const { incarnation, conflict, ancestors, syncedIndex } = directory.open();
  const facts = { holdsIncarnations: false, isReturnedCopy: false, syncedIndex: syncedIndex() };
  const files = {
    identity,
    timeline,
    isAutoRestored: volume.isAutoRestored,
    own: incarnation(),
    conflict: conflict(),
    ancestors: ancestors(),
  };
  const store = { value: await openStore(home), fault: '' };
  return {
    ...blank,
    ...stateOf(store, DATA_DIR, identity, disk.disk, facts),
    ...describeFiles(files),
    isInUse: machine.run?.volume === volume,
  };
}

function openTables(tables: Tables): Promise<Store> {
  const location = createMemoryLocation();
  location.load(tables);
  return openStore(location);
}

/** In some runs the operator has only a password, which no member can verify without a leader. */
function readMembers(
  { site }: Stage,
  workstation: Workstation,
  machines: readonly Machine[],
): Promise<Findings> {
  const needsLogin = site.oneIn(5);
  if (needsLogin) report(site, 'diagnosis with a password');
  const open = (endpoint: string, isAnonymous: boolean): OperatorClient => {
    const client = workstation.connect([endpoint]);
    const member = machines.find((each) => each.endpoint === endpoint)?.run?.member;
    if (!needsLogin || member === undefined || member.raft.leader !== NO_NODE) return client;
    const code = isAnonymous ? ErrorCode.UserEmpty : ErrorCode.NoLeader;
    return { ...client, status: () => Promise.reject(new KvorumError(code)) };
  };
  const running = machines.filter(({ run }) => run !== undefined);
  return queryMembers(
    running.map(({ endpoint }) => endpoint),
    open,
  );
}
