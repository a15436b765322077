/**
 * Strips symbols and debug information from an ELF file. They make up a seventh of Node's
 * executable and four fifths of lmdb's addon. Everything that a process loads stays identical,
 * including the dynamic symbols that addons link against.
 *
 * Loaded sections come first, both in the file and in the section header table. The file is
 * therefore truncated after the last of them and given a shorter table. Source: elf(5), 64-bit
 * little-endian.
 */

import assert from 'node:assert/strict';

/** Offsets in the ELF header of `e_shoff`, `e_shnum` and `e_shstrndx`. */
const TABLE_AT = 0x28;
const COUNT_AT = 0x3c;
const NAMES_AT = 0x3e;

/** The size of a section header, and the offsets of its fields. */
const HEADER_BYTES = 64;
const TYPE = 0x04;
const FLAGS = 0x08;
const OFFSET = 0x18;
const SIZE = 0x20;

const SHT_NOBITS = 8;
const SHF_ALLOC = 2n;

/** A section's header and its byte range in the file. */
type Section = { readonly header: Buffer; readonly start: number; readonly end: number };

/** Returns a copy of `file` without symbols and debug information. */
export function strip(file: Buffer): Buffer {
  assert.equal(file.toString('latin1', 0, 6), '\x7fELF\x02\x01', 'an ELF file of 64 bits');
  const sections = readSections(file);
  const names = sections[file.readUInt16LE(NAMES_AT)]!;
  // Section 0 is the reserved null section and must stay.
  const isKept = ({ header }: Section, slot: number): boolean =>
    slot === 0 || (header.readBigUInt64LE(FLAGS) & SHF_ALLOC) !== 0n;
  const kept = sections.filter(isKept);
  assert.ok(
    kept.every((section, slot) => section === sections[slot]),
    'loaded sections are first',
  );
  const end = Math.max(...kept.map((section) => section.end));
  assert.ok(
    sections.slice(kept.length).every(({ start }) => start >= end),
    'and their bytes too',
  );

  const namesHeader = Buffer.from(names.header);
  namesHeader.writeBigUInt64LE(BigInt(end), OFFSET);
  const table = [...kept.map(({ header }) => header), namesHeader];
  const tableAt = Math.ceil((end + names.end - names.start) / 8) * 8;
  const stripped = Buffer.alloc(tableAt + table.length * HEADER_BYTES);
  file.copy(stripped, 0, 0, end);
  file.copy(stripped, end, names.start, names.end);
  Buffer.concat(table).copy(stripped, tableAt);
  stripped.writeBigUInt64LE(BigInt(tableAt), TABLE_AT);
  stripped.writeUInt16LE(table.length, COUNT_AT);
  stripped.writeUInt16LE(table.length - 1, NAMES_AT);
  return stripped;
}

function readSections(file: Buffer): Section[] {
  const tableAt = Number(file.readBigUInt64LE(TABLE_AT));
  return Array.from({ length: file.readUInt16LE(COUNT_AT) }, (_, slot) => {
    const at = tableAt + slot * HEADER_BYTES;
    const header = file.subarray(at, at + HEADER_BYTES);
    const start = Number(header.readBigUInt64LE(OFFSET));
    const hasBytes = header.readUInt32LE(TYPE) !== SHT_NOBITS;
    return { header, start, end: start + (hasBytes ? Number(header.readBigUInt64LE(SIZE)) : 0) };
  });
}
