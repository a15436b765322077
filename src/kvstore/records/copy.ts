/**
 * The Meta record of a migration (include/copy.ts). The phase None has no record.
 *
 *   phase u8 | epoch u32
 */

import { type ByteMap, CopyPhase, type CopyState, Table } from '../../../include/kvstore.ts';

const COPY_KEY = 'copy';
const RECORD_BYTES = 5;

/** The state of a cluster that was not restored as a copy. */
export const NO_COPY: CopyState = { phase: CopyPhase.None, epoch: 0 };

/** Reads the state from a map. Returns undefined if the record is malformed. */
export function loadCopy(map: ByteMap): CopyState | undefined {
  const record = map.get(Table.Meta, Buffer.from(COPY_KEY));
  if (record === undefined) return NO_COPY;
  const phase = Object.values(CopyPhase).find((each) => each === record[0]);
  if (phase === undefined || record.length !== RECORD_BYTES) return undefined;
  return { phase, epoch: record.readUInt32BE(1) };
}

/** Changes the state, in memory and in the map. */
export function saveCopy(state: { readonly map: ByteMap; copy: CopyState }, copy: CopyState): void {
  if (copy === state.copy) return;
  state.copy = copy;
  if (copy.phase === CopyPhase.None) state.map.delete(Table.Meta, Buffer.from(COPY_KEY));
  else state.map.put(Table.Meta, Buffer.from(COPY_KEY), encodeCopy(copy));
}

/** Encodes the record. */
export function encodeCopy({ phase, epoch }: CopyState): Buffer {
  const record = Buffer.alloc(RECORD_BYTES);
  record[0] = phase;
  record.writeUInt32BE(epoch, 1);
  return record;
}
