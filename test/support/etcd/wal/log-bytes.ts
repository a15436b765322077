/** Builds WAL segments in etcd's format. */

import { crc32c } from '../../../../src/etcd/crc32c.ts';

/** A log entry as a test specifies it. */
export type EntryText = readonly [index: number, term: number, data: string];

/** Builds a segment whose CRC chain continues from `before`, with etcd's preallocated space. */
export function segmentOf(entries: readonly EntryText[], commit: number, before = 0): Buffer {
  let crc = before;
  const frames: Buffer[] = [frameOf(recordOf(4, before, undefined))];
  const add = (kind: number, data: Buffer): void => {
    crc = crc32c(data, crc);
    frames.push(frameOf(recordOf(kind, crc, data)));
  };
  add(1, Buffer.from('metadata'));
  for (const [index, term, data] of entries) {
    add(2, Buffer.concat([varints(1, 0, 2, term, 3, index), bytesField(4, Buffer.from(data))]));
  }
  add(3, varints(1, entries.at(-1)?.[1] ?? 1, 2, 7, 3, commit));
  return Buffer.concat([...frames, Buffer.alloc(512)]);
}

function recordOf(kind: number, crc: number, data: Buffer | undefined): Buffer {
  const head = varints(1, kind, 2, crc);
  return data === undefined ? head : Buffer.concat([head, bytesField(3, data)]);
}

function frameOf(record: Buffer): Buffer {
  const paddingBytes = (8 - (record.length % 8)) % 8;
  const head = Buffer.alloc(8);
  head.writeUInt32LE(record.length);
  if (paddingBytes > 0) head[7] = 0x80 | paddingBytes;
  return Buffer.concat([head, record, Buffer.alloc(paddingBytes)]);
}

function varints(...fields: readonly number[]): Buffer {
  const bytes: number[] = [];
  for (const [slot, value] of fields.entries()) {
    let rest = slot % 2 === 0 ? value << 3 : value;
    for (; rest > 0x7f; rest = Math.floor(rest / 128)) bytes.push((rest % 128) | 0x80);
    bytes.push(rest);
  }
  return Buffer.from(bytes);
}

function bytesField(field: number, data: Buffer): Buffer {
  const length = varints(0, data.length).subarray(1);
  return Buffer.concat([Buffer.of((field << 3) | 2), length, data]);
}
