/**
 * A stamp in the log (include/revision-times.ts): an empty entry whose data is a time. Older
 * releases ignore the data of an empty entry, so they can read a log or a backup that has stamps.
 */

import { type Entry, EntryType } from '../../../include/node.ts';
import type { LoggedCommand } from '../../../include/rpc.ts';
import type { Store } from '../../kvstore/store.ts';
import { handlerOf } from './command-handlers.ts';
import { unwrapCommand } from './unwrap-command.ts';

const STAMP_BYTES = 6;

/** Returns whether a command must follow a stamp within STAMP_INTERVAL_MS. */
export function isDated(command: LoggedCommand): boolean {
  return handlerOf(unwrapCommand(command)).isDated;
}

/** Encodes Unix milliseconds as the data of a stamp. */
export function encodeStamp(timeMs: number): Buffer {
  const data = Buffer.alloc(STAMP_BYTES);
  data.writeUIntBE(Math.max(1, Math.floor(timeMs)), 0, STAMP_BYTES);
  return data;
}

/** Returns the Unix milliseconds of a stamp, or undefined for any other entry. */
export function stampTimeOf({ type, data }: Pick<Entry, 'type' | 'data'>): number | undefined {
  const isStamp = type === EntryType.Empty && data.length === STAMP_BYTES;
  return isStamp ? data.readUIntBE(0, STAMP_BYTES) : undefined;
}

/** Applies an entry to the store if it is a stamp. */
export function applyStamp(store: Pick<Store, 'stamp'>, entry: Pick<Entry, 'type' | 'data'>): void {
  const timeMs = stampTimeOf(entry);
  if (timeMs !== undefined) store.stamp(timeMs);
}
