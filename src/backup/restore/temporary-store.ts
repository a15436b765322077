/**
 * Loads a snapshot or a backup into a store that is only read, and then discarded.
 *
 * The store holds every secret of the cluster, so its file never has a name. A process that is
 * killed during the load leaves only a directory without data.
 */

import { mkdtempDisposableSync } from 'node:fs';
import { join } from 'node:path';
import { BackupError } from '../../../include/backup.ts';
import type { Store } from '../../../include/kvstore.ts';
import { messageOf } from '../../base/errors.ts';
import { createUnnamedStore } from '../../kvstore/lmdb/store-directory.ts';
import { type FillStore, locationOfMap } from '../../kvstore/snapshots/restore.ts';
import { openStore } from '../../kvstore/store.ts';

/** A store whose disk space is freed by `close`. */
export type TemporaryStore = { readonly store: Store; readonly close: () => Promise<void> };

/** Fills a store in `parent`, which is TMPDIR. @throws BackupError, and the errors of `fill` */
export async function openTemporaryStore(fill: FillStore, parent: string): Promise<TemporaryStore> {
  using directory = createDirectory(parent);
  const incoming = await createUnnamedStore(directory.path);
  const close = (): Promise<void> => incoming.close();
  try {
    const map = await fill(incoming, directory.path);
    return { store: await openStore(locationOfMap(map, directory.path)), close };
  } catch (cause) {
    await close();
    throw cause;
  }
}

function createDirectory(parent: string): Disposable & { readonly path: string } {
  try {
    return mkdtempDisposableSync(join(parent, 'kvorum-restore-'));
  } catch (cause) {
    const remedy = 'set TMPDIR to a writable directory with space for the whole store';
    throw new BackupError(`cannot restore into ${parent}: ${messageOf(cause)}; ${remedy}`);
  }
}
