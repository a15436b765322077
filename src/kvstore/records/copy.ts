/**
 * The Meta record of a migration and of the fence (include/copy.ts). NO_COPY has no record.
 *
 *   phase u8 | epoch u32 | 1 u8, only while the cluster is fenced
 */

import { type ByteMap, CopyPhase, type CopyState, Table } from '../../../include/kvstore.ts';

const COPY_KEY = 'copy';
const UNFENCED_BYTES = 5;

/** The state of a cluster that was not restored as a copy, and is not fenced. */
export const NO_COPY: CopyState = { phase: CopyPhase.None, epoch: 0, isFenced: false };

/** Reads the state from a map. Returns undefined if the record is malformed. */
export function loadCopy(map: ByteMap): CopyState | undefined {
  const record = map.get(Table.Meta, Buffer.from(COPY_KEY));
  if (record === undefined) return NO_COPY;
  const phase = Object.values(CopyPhase).find((each) => each === record[0]);
  const isFenced = record[UNFENCED_BYTES] === 1;
  if (phase === undefined || record.length !== UNFENCED_BYTES + Number(isFenced)) return undefined;
  return { phase, epoch: record.readUInt32BE(1), isFenced };
}

/** Changes the state, in memory and in the map. */
export function saveCopy(state: { readonly map: ByteMap; copy: CopyState }, next: CopyState): void {
  const copy = next.phase === CopyPhase.None && !next.isFenced ? NO_COPY : next;
  if (copy === state.copy) return;
  state.copy = copy;
  if (copy === NO_COPY) state.map.delete(Table.Meta, Buffer.from(COPY_KEY));
  else state.map.put(Table.Meta, Buffer.from(COPY_KEY), encodeCopy(copy));
}

/** Encodes the record. */
export function encodeCopy({ phase, epoch, isFenced }: CopyState): Buffer {
  const record = Buffer.alloc(UNFENCED_BYTES + Number(isFenced), 1);
  record[0] = phase;
  record.writeUInt32BE(epoch, 1);
  return record;
}
