/**
 * Reads an etcd member's WAL, starting at the segment that contains a given entry.
 *
 *   segment  frames, then preallocated zeros
 *   frame    record size u56, little-endian | padding u8: 0x80 plus 0 to 7 | record | padding
 *   record   walpb.Record: 1 type, 2 CRC-32C of the data of all records so far, 3 data
 *
 * A segment starts with a record that holds the previous segment's final checksum, so each segment
 * can be read independently. No checksum covers a record's type.
 */

import { type ByteSource, WAL_RECORD_BYTES_MAX } from '../../../include/etcd-files.ts';
import { corruptFileError, decodeRecord } from '../corruption.ts';
import { crc32c } from '../crc32c.ts';
import { HardState, RaftEntry, WalRecord } from '../schema/storage.ts';

/** The WAL record types. */
const Kind = { Metadata: 1, Entry: 2, State: 3, Checksum: 4, Snapshot: 5 } as const;

const FRAME_BYTES = 8;

const NO_DATA = Buffer.alloc(0);

/** An entry of the log. */
export type LoggedEntry = {
  readonly index: number;
  readonly term: number;
  /** 0 for a normal entry; otherwise a membership change. */
  readonly type: number;
  readonly data: Buffer;
};

/** The contents of a WAL. */
export type EtcdLog = {
  /** Entries by index. A later entry with the same index replaces the earlier one. */
  readonly entries: Map<number, LoggedEntry>;
  lastIndex: number;
  /** The latest term and commit index. */
  term: number;
  commit: number;
  /** The ids of the member and its cluster, encoded. */
  metadata?: Buffer;
};

/** Creates an empty log. */
export function createLog(): EtcdLog {
  return { entries: new Map(), lastIndex: 0, term: 0, commit: 0 };
}

/** Selects the entries whose data is kept in memory. Its argument's data is a view. */
export type EntryFilter = (entry: LoggedEntry) => boolean;

/**
 * Reads a WAL segment into `log`.
 *
 * @param after entries up to and including this index are skipped
 * @param isNeeded the data of other entries is left empty
 * @throws KvorumError FrameMalformed
 */
export function readSegment(
  log: EtcdLog,
  source: ByteSource,
  name: string,
  after: number,
  isNeeded: EntryFilter = () => true,
): void {
  const records = new Records(source, name);
  const first = records.next();
  if (first?.type !== Kind.Checksum)
    throw corruptFileError(`${name} does not start with a WAL checksum record`);
  let checksum = first.crc;
  for (let record = records.next(); record !== undefined; record = records.next()) {
    const { type: kind, crc, data } = record;
    checksum = crc32c(data, checksum);
    if (checksum !== crc)
      throw corruptFileError(`${name} has a checksum mismatch at offset ${records.offset}`);
    if (kind === Kind.Entry) applyEntryRecord(log, data, after, isNeeded);
    else if (kind === Kind.State) applyStateRecord(log, data);
    else if (kind === Kind.Metadata) log.metadata = Buffer.from(data);
    else if (kind !== Kind.Snapshot) {
      throw corruptFileError(`${name} has a record of unknown type ${kind}`);
    }
  }
}

/** Returns the entries from `index` + 1 to `to`. @throws KvorumError FrameMalformed */
export function entriesAfter(log: EtcdLog, index: number, to: number): LoggedEntry[] {
  const entries: LoggedEntry[] = [];
  for (let next = index + 1; next <= to; next += 1) {
    const entry = log.entries.get(next);
    if (entry === undefined) throw corruptFileError(`its log lacks entry ${next}`);
    entries.push(entry);
  }
  return entries;
}

function applyEntryRecord(log: EtcdLog, bytes: Buffer, after: number, isNeeded: EntryFilter): void {
  const entry = decodeRecord(RaftEntry, bytes);
  const { type, term, index } = entry;
  // An entry that a new leader overwrote is dropped, along with all entries after it.
  for (let lost = log.lastIndex; lost > index; lost -= 1) log.entries.delete(lost);
  log.lastIndex = index;
  if (index <= after) return;
  const data = isNeeded(entry) ? Buffer.from(entry.data) : NO_DATA;
  log.entries.set(index, { index, term, type, data });
}

function applyStateRecord(log: EtcdLog, bytes: Buffer): void {
  const { term, commit } = decodeRecord(HardState, bytes);
  log.term = term;
  log.commit = commit;
}

/** Iterates over the records of a segment. */
class Records {
  offset = 0;
  readonly #source: ByteSource;
  readonly #name: string;

  constructor(source: ByteSource, name: string) {
    this.#source = source;
    this.#name = name;
  }

  /** Returns the next record, or undefined at the end of the file or of its written part. */
  next(): WalRecord | undefined {
    if (this.offset + FRAME_BYTES > this.#source.sizeBytes) return undefined;
    const head = this.#source.read(this.offset, FRAME_BYTES);
    const recordBytes = head.readUInt32LE(0) + (head.readUInt32LE(4) & 0xff_ffff) * 0x1_0000_0000;
    const paddingBytes = (head[7]! & 0x80) === 0 ? 0 : head[7]! & 7;
    if (recordBytes === 0) return undefined;
    const end = this.offset + FRAME_BYTES + recordBytes + paddingBytes;
    if (recordBytes > WAL_RECORD_BYTES_MAX || end > this.#source.sizeBytes) {
      throw corruptFileError(`${this.#name} has a torn record at offset ${this.offset}`);
    }
    const record = this.#source.read(this.offset + FRAME_BYTES, recordBytes);
    this.offset = end;
    return decodeRecord(WalRecord, record);
  }
}
