/**
 * Scenarios that provoke bugs that etcd releases have had. Each fixes the otherwise random
 * parameters so that the triggering situation occurs repeatedly. If kvorum had the bug, one of the
 * properties that every run checks would fail (docs/CORRECTNESS.md lists them).
 */

import { accidents } from './directory-mutations.ts';
import type { Scenario } from './plan.ts';
import { LEADER_LEFT, LEASES_IN_DANGER } from './read-leases.ts';

/** A scenario, with the events that must occur in it for a pass to be meaningful. */
export type NamedScenario = Scenario & { readonly happens: readonly string[] };

/** Three members and no membership changes. */
const THREE = { nodeCount: 3, spareCount: 0, changePauseMs: undefined } as const;

/** Clients that rarely pause. */
const BUSY = { workers: 3, pauseMs: 20, watchers: 2 } as const;

/** All scenarios, keyed by the guarantee that they test. */
export const SCENARIOS: ReadonlyMap<string, NamedScenario> = new Map<string, NamedScenario>([
  [
    'nodes that crash under load agree on every revision',
    {
      plan: THREE,
      load: BUSY,
      faults: ['kill', 'power failure', 'power failure of all'],
      happens: ['kill', 'power failure'],
    },
  ],
  [
    'a single node loses no acknowledged write in a power failure',
    {
      plan: { ...THREE, nodeCount: 1 },
      load: BUSY,
      faults: ['power failure', 'torn write'],
      happens: ['power failure', 'torn write'],
    },
  ],
  [
    'a watch does not go back in time after a partition',
    {
      plan: { ...THREE, watchProgressMs: 500 },
      load: BUSY,
      faults: ['partition', 'node isolated', 'node hears nothing', 'reset connections'],
      happens: ['partition', 'node isolated'],
    },
  ],
  [
    'no revision goes backwards when nodes crash while they compact',
    {
      plan: THREE,
      load: { ...BUSY, meddleOneIn: 4 },
      faults: ['kill', 'power failure', 'power failure of all', 'store flush error'],
      happens: ['compaction', 'kill', 'power failure'],
    },
  ],
  [
    'a member stays consistent when it installs snapshots in quick succession',
    {
      plan: { ...THREE, logEntriesKept: 1 },
      load: BUSY,
      faults: ['node isolated', 'freeze', 'snapshot stream cut', 'kill'],
      happens: ['snapshot installed', 'node isolated'],
    },
  ],
  [
    'no linearizable read is stale after its node was frozen',
    {
      plan: THREE,
      load: BUSY,
      faults: ['freeze', 'leader cut off and frozen', 'clock leap'],
      happens: ['freeze', 'leader cut off and frozen'],
    },
  ],
  [
    'lease-based reads are not stale across leader changes',
    { ...LEASES_IN_DANGER, happens: [LEADER_LEFT.name, 'kill', 'reads granted by lease'] },
  ],
  [
    'members that lose their data directory rejoin, and no acknowledged write is lost',
    {
      ...accidents('wiped directory', 'damaged log', 'rolled-back directory', 'kill'),
      happens: ['wiped directory', 'readmitted to the cluster'],
    },
  ],
  [
    'members that crash while authentication is being enabled do not diverge',
    {
      plan: THREE,
      load: BUSY,
      faults: ['kill', 'power failure', 'power failure of all'],
      isGuarded: true,
      happens: ['users count', 'guest refused', 'kill', 'power failure'],
    },
  ],
]);
