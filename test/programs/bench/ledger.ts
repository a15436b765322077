/**
 * Records the writes of a soak, and checks that a member has lost none that was acknowledged.
 *
 * Keys are numbered from 0. Writes are numbered from 1, and write 0 is the fill. A value starts
 * with its write's number, and the rest follows from that number and the key's, so the ledger holds
 * no values. A write that failed may or may not have been applied.
 */

import { randomBytes } from 'node:crypto';
import type { IKeyValue } from 'etcd3';
import { createRandom } from '../../../src/base/random.ts';

export const OBJECTS_PREFIX = '/registry/objects/';

const VALUE_BYTES = 2_000;

/** Values are slices of this. It is larger than a compressor's window, so backups do not shrink. */
const NOISE = randomBytes(64 * 2 ** 20);

/** The writes of one key after the fill. */
type History = {
  acknowledgedCount: number;
  /** The acknowledged write with the highest revision. */
  latest: { readonly write: number; readonly revision: number };
  readonly unacknowledged: Set<number>;
};

/** The history of each key that was written after the fill, and the number of those writes. */
export type Ledger = { readonly histories: Map<number, History>; writeCount: number };

export function createLedger(): Ledger {
  return { histories: new Map(), writeCount: 0 };
}

/** Returns a key. Keys sort like their numbers. */
export function objectKey(keyNumber: number): Buffer {
  return Buffer.from(`${OBJECTS_PREFIX}${String(keyNumber).padStart(25, '0')}`);
}

/** Returns the value that a write gives a key. */
export function objectValue(keyNumber: number, write = 0): Buffer {
  const start = createRandom(keyNumber ^ (write << 12)).below(NOISE.length - VALUE_BYTES);
  const value = Buffer.from(NOISE.subarray(start, start + VALUE_BYTES));
  value.writeUInt32BE(write);
  return value;
}

/** Records a write before it is sent. Call `acknowledge` with its revision if it succeeds. */
export function beginWrite(ledger: Ledger, keyNumber: number) {
  ledger.writeCount += 1;
  const write = ledger.writeCount;
  const history = ledger.histories.get(keyNumber) ?? emptyHistory();
  ledger.histories.set(keyNumber, history);
  history.unacknowledged.add(write);
  const acknowledge = (revision: number): void => {
    history.unacknowledged.delete(write);
    history.acknowledgedCount += 1;
    if (revision > history.latest.revision) history.latest = { write, revision };
  };
  return { value: objectValue(keyNumber, write), acknowledge };
}

/**
 * Checks what a member holds for a key, once no write is in flight.
 *
 * @throws Error if the key has lost a write, or has a value that was not written
 */
export function checkKey(ledger: Ledger, keyNumber: number, found: IKeyValue | undefined): void {
  const key = objectKey(keyNumber);
  if (!found?.key.equals(key)) throw new Error(`${key} is missing`);
  const history = ledger.histories.get(keyNumber) ?? emptyHistory();
  const { acknowledgedCount, latest, unacknowledged } = history;
  const write = found.value.length === VALUE_BYTES ? found.value.readUInt32BE() : 0;
  if (!found.value.equals(objectValue(keyNumber, write))) {
    throw new Error(`${key} has a value that was never written`);
  }
  const revision = Number(found.mod_revision);
  const isLatest = write === latest.write && (write === 0 || revision === latest.revision);
  if (!isLatest && !(unacknowledged.has(write) && revision > latest.revision)) {
    const expected = `write ${latest.write} was acknowledged at revision ${latest.revision}`;
    throw new Error(`${key} has write ${write} at revision ${revision}, but ${expected}`);
  }
  // The version reveals the loss of a write that a later one has overwritten.
  if (Number(found.version) <= acknowledgedCount) {
    const expected = `the fill and ${acknowledgedCount} acknowledged writes`;
    throw new Error(`${key} has version ${found.version} after ${expected}`);
  }
}

function emptyHistory(): History {
  return { acknowledgedCount: 0, latest: { write: 0, revision: 0 }, unacknowledged: new Set() };
}
