/**
 * The Meta record of the histories from which a snapshot's cluster was forced or restored. A member
 * keeps them in its directory, so a backup's stream adds the record, and a restore removes it.
 *
 *   for each ancestor, oldest first:  history u64 | index u64
 */

import { type ByteMap, Table } from '../../../include/kvstore.ts';
import { ANCESTORS_MAX, type Ancestor, INCARNATION_MAX } from '../../../include/node.ts';
import { areCounters, readCounter, writeCounter } from './key.ts';

/** The record's key. It sorts before that of the state record, which every snapshot has. */
export const LINEAGE_KEY: Buffer = Buffer.from('lineage');

const ANCESTOR_BYTES = 16;

/** Encodes the record. */
export function encodeLineage(ancestors: readonly Ancestor[]): Buffer {
  const record = Buffer.alloc(ancestors.length * ANCESTOR_BYTES);
  const view = new DataView(record.buffer, record.byteOffset, record.byteLength);
  for (const [slot, { history, index }] of ancestors.entries()) {
    writeCounter(view, slot * ANCESTOR_BYTES, history);
    writeCounter(view, slot * ANCESTOR_BYTES + 8, index);
  }
  return record;
}

/** Removes the record from a map, and returns its ancestors, or undefined if it is malformed. */
export function takeLineage(map: ByteMap): Ancestor[] | undefined {
  const record = map.get(Table.Meta, LINEAGE_KEY);
  if (record === undefined) return [];
  const count = record.length / ANCESTOR_BYTES;
  if (!Number.isInteger(count) || count > ANCESTORS_MAX) return undefined;
  const ancestors: Ancestor[] = [];
  for (let offset = 0; offset < record.length; offset += ANCESTOR_BYTES) {
    if (!areCounters(record, [offset, offset + 8])) return undefined;
    const history = readCounter(record, offset);
    if (history === 0 || history > INCARNATION_MAX) return undefined;
    ancestors.push({ history, index: readCounter(record, offset + 8) });
  }
  map.delete(Table.Meta, Buffer.from(LINEAGE_KEY));
  return ancestors;
}
