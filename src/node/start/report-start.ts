/** Logs the start of a node. */

import type { Log } from '../../../include/log.ts';
import type { Store } from '../../kvstore/store.ts';
import type { Recovered } from '../wal/recover.ts';
import type { DataDirectory } from './data-directory.ts';

/** The state that a node found at start-up. */
export type StartState = {
  readonly directory: Pick<DataDirectory, 'path' | 'isOpenToOthers'>;
  readonly recovered: Recovered;
  readonly store: Pick<Store, 'revision'>;
};

/** Logs that a node has started, with any warnings. @param place the listen address */
export function reportStart(
  log: Log,
  place: { readonly address: string; readonly port: number },
  { recovered, store, directory }: StartState,
  tookMs: number,
): void {
  if (recovered.torn !== undefined) {
    const { path, offset, droppedBytes } = recovered.torn;
    log.warn('unfinished write cut off the log', { path, offset, droppedBytes });
  }
  if (directory.isOpenToOthers) {
    log.warn('data directory open to other users', { dataDir: directory.path });
  }
  log.info('node started', {
    ...place,
    dataDir: directory.path,
    term: recovered.hardState.term,
    logEntries: recovered.entries.length,
    revision: store.revision(),
    tookMs: Math.round(tookMs),
  });
}
