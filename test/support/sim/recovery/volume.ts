/** A data directory as a physical object, which can be mounted, copied, damaged and destroyed. */

import { Table } from '../../../../include/kvstore.ts';
import { FaultKind, NodeFault } from '../../../../include/node.ts';
import { createRandom } from '../../../../src/base/random.ts';
import { replacedFault } from '../../../../src/node/disk/directory-pin.ts';
import type {
  DataDirectory,
  DataDirectoryOptions,
} from '../../../../src/node/start/data-directory.ts';
import { unusableFault } from '../../../../src/node/start/directory-files.ts';
import type { Identity } from '../../../../src/node/start/identity-file.ts';
import { isAutoRestored } from '../../../../src/node/start/standing-files.ts';
import { checkPairing, type PairingFacts } from '../../../../src/node/start/wal-pairing.ts';
import { createFaultDisk, type FaultDisk } from '../../../../src/sim/disk/fault-disk.ts';
import { createMemoryLocation, type MemoryLocation } from '../../../../src/sim/disk/memory-base.ts';
import { SimDirectory } from '../../../../src/sim/disk/sim-directory.ts';
import { type DiskCondition, noSpace } from '../../../../src/sim/disk/timed-disk.ts';
import type { State } from './histories.ts';
import type { UndetectableCase } from './properties.ts';

/** The path at which every machine mounts its volume. */
export const DATA_DIR = '/data/0';

const WAL_HOME = '/wal/kvorum-wal';

/** The flushed content of a store. */
export type Tables = ReturnType<MemoryLocation['save']>;

/** A directory may lack votes or entries that its member has promised to keep. */
export type MemoryLoss = {
  readonly kind: 'empty' | 'returned' | 'rolled back' | 'lost WAL';
  readonly sinceMs: number;
  /** Set if the manual lists this loss as one that can escape detection. */
  excuse: UndetectableCase | undefined;
};

/** What the simulator knows about a volume's content. A copy of the volume inherits it. */
export type Provenance = {
  /** The last state that a member reached in it. The flushed store may be at an earlier one. */
  state: State | undefined;
  /** The client keys in the synced part of the WAL when its last process ended. */
  loggedKeys: readonly string[];
  /** Shared by a volume and all its copies: the last run on any of them. */
  readonly lineage: { lastRun: number };
  /** The number of the last run on this volume; 0 if there was none. */
  lastRun: number;
  /** Cleared when the member applies an entry that was committed after the loss. */
  memoryLoss: MemoryLoss | undefined;
  /** Since when another directory last stood in for this one. */
  replacedSinceMs: number;
  isWalDamaged: boolean;
  /** Set if its two disks are of different times: whether their records still agree. */
  mix: 'paired' | 'unpaired' | undefined;
  /** When a restore filled it; 0 if none did. */
  restoredMs: number;
  /** Set from the beginning of a forced start until a start succeeds: the incarnation before. */
  beforeForce: { readonly incarnation: number | undefined } | undefined;
};

/** The steps of a process that concern a volume's whereabouts. */
export type VolumeUser = {
  /** Returns the volume that DATA_DIR leads to now. */
  readonly mounted: () => Volume;
  /** Called with a copy of the volume, before its store is moved aside. */
  readonly onSetAside: (copy: Volume) => void;
  readonly onStamped: (volume: Volume) => void;
};

/** Returns the client keys in a store. */
export function keysIn(tables: Tables): readonly string[] {
  return [...tables[Table.Keys]!.pairs.keys()];
}

/** A data directory, its WAL directory, and the disks that hold them. */
export class Volume {
  readonly disk: FaultDisk;
  readonly home: MemoryLocation;
  readonly directory: SimDirectory;
  readonly condition: DiskCondition = { latencyMs: 1, jitterMs: 2, isFull: false };
  /** The content of the `identity` file. */
  identity: Identity | undefined;
  /** What the two directories record of each other. */
  pairing: Pick<PairingFacts, 'own' | 'owner' | 'log'> = {
    own: undefined,
    owner: undefined,
    log: 'unlinked',
  };
  provenance: Provenance = blankProvenance();
  /** The process that has the store open sets it. */
  flushDelay: () => Promise<void> = () => Promise.resolve();
  readonly #seed: number;

  constructor(seed: number) {
    this.#seed = seed;
    this.disk = createFaultDisk(createRandom(seed));
    this.home = createMemoryLocation({ flushDelay: () => this.flushDelay() });
    this.directory = new SimDirectory(0, this.disk, this.home);
  }

  /** The content of the `timeline` file. */
  get timeline(): string {
    return this.directory.files.read('timeline') ?? '';
  }

  /** Whether the `origin` file names an automatic restore. */
  get isAutoRestored(): boolean {
    return isAutoRestored(this.directory.files);
  }

  /** The client keys in the flushed store. */
  get storedKeys(): readonly string[] {
    return keysIn(this.home.save());
  }

  /** Copies the volume, as a file system snapshot does. */
  copy(): Volume {
    const copy = new Volume(this.#seed + 1);
    copy.load(this);
    const { memoryLoss } = this.provenance;
    copy.provenance = { ...this.provenance, memoryLoss: memoryLoss && { ...memoryLoss } };
    return copy;
  }

  /** Takes over the files of another volume. */
  load(other: Volume): void {
    this.directory.load(other.directory.save());
    this.identity = other.identity;
    this.pairing = other.pairing;
  }

  /** Checks what a server checks before it joins or restores. @throws NodeFault */
  checkPairing(): void {
    checkPairing({ dataDir: DATA_DIR, home: WAL_HOME, ...this.pairing });
  }

  #advancePairing(): void {
    if (this.condition.isFull) return;
    const { own, owner } = this.pairing;
    const { id, count } = (owner && own) ?? { id: `${this.#seed} ${own?.id}`, count: 0 };
    const next = { id, count: count + 1, dataDir: DATA_DIR };
    this.pairing = { own: next, owner: next, log: 'present' };
  }

  /** Opens the directory. @throws NodeFault DirectoryForeign */
  open({ clusterId, nodeId, bornId }: DataDirectoryOptions, user: VolumeUser): DataDirectory {
    let identity = this.identity ?? { clusterId, nodeId, ...(bornId && { bornId }) };
    if (identity.clusterId !== clusterId || identity.nodeId !== nodeId) {
      const where = { path: DATA_DIR, remedy: 'use the flags of its first start' };
      throw new NodeFault(FaultKind.DirectoryForeign, 'the directory is foreign', where);
    }
    this.checkPairing();
    this.#advancePairing();
    const { files } = this.directory;
    const opened = this.directory.open({
      ...files,
      write: (name, text) => {
        if (text === undefined) directory.checkInPlace();
        else checkWritable();
        files.write(name, text);
      },
    });
    let own = opened.incarnation();
    const checkWritable = (): void => {
      directory.checkInPlace();
      if (this.condition.isFull) throw unusableFault(DATA_DIR, noSpace());
    };
    const directory: DataDirectory = {
      ...opened,
      bornId: identity.bornId,
      saveBornId: (saved) => {
        checkWritable();
        identity = { ...identity, bornId: saved };
        if (this.identity !== undefined) this.identity = identity;
      },
      checkInPlace: () => {
        if (user.mounted() !== this) throw replacedFault(DATA_DIR);
      },
      incarnation: () => own,
      // A small file is written by its path, so it lands in whatever is mounted there.
      saveIncarnation: (saved) => {
        checkWritable();
        own = saved;
        user.mounted().directory.open().saveIncarnation(saved);
        user.onStamped(user.mounted());
      },
      setLogAside: (replacement, wallMs) => {
        directory.saveIncarnation(replacement);
        return opened.setLogAside(replacement, wallMs);
      },
      close: () => {
        this.#advancePairing();
        return opened.close();
      },
      confirm: () => {
        opened.confirm();
        this.identity = identity;
      },
      setAside: (replacement, wallMs) => {
        checkWritable();
        user.onSetAside(this.copy());
        const { lastRun, memoryLoss } = this.provenance;
        this.provenance = { ...blankProvenance(), lastRun, lineage: { lastRun }, memoryLoss };
        return opened.setAside(replacement, wallMs);
      },
    };
    return directory;
  }
}

function blankProvenance(): Provenance {
  return {
    state: undefined,
    loggedKeys: [],
    lineage: { lastRun: 0 },
    lastRun: 0,
    memoryLoss: undefined,
    replacedSinceMs: Number.POSITIVE_INFINITY,
    isWalDamaged: false,
    mix: undefined,
    restoredMs: 0,
    beforeForce: undefined,
  };
}
