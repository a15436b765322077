/** Test helpers that corrupt a store file, or convert it to the format without checksums. */

import { readFileSync, writeFileSync } from 'node:fs';
import { open } from 'lmdb';
import { CHECKSUM_BYTES } from '../../../../src/kvstore/lmdb/checksum.ts';

/**
 * Flips a bit in every occurrence of `bytes` in a file.
 *
 * @param at the offset within `bytes`
 * @returns the number of occurrences
 */
export function flipAll(path: string, bytes: Buffer, at = 0): number {
  const file = readFileSync(path);
  let count = 0;
  for (let start = file.indexOf(bytes); start >= 0; start = file.indexOf(bytes, start + 1)) {
    file[start + at]! ^= 1;
    count += 1;
  }
  writeFileSync(path, file);
  return count;
}

/** Converts a file to the format of a release without record checksums. */
export async function unseal(path: string): Promise<void> {
  const binary = { encoding: 'binary', keyEncoding: 'binary', cache: false } as const;
  const root = open<Buffer, Buffer>({ path, noSubdir: true, maxDbs: 8, ...binary });
  const names = ['meta', 'keys', 'revisions', 'tombstones', 'leases', 'lease-keys', 'sessions'];
  for (const name of names) {
    const tree = root.openDB<Buffer, Buffer>({ name, ...binary });
    const pairs = [...tree.getRange({})].map(
      ({ key, value }) => [key, Buffer.from(value)] as const,
    );
    for (const [key, value] of pairs) await tree.put(key, value.subarray(CHECKSUM_BYTES));
  }
  await root.openDB<Buffer, Buffer>({ name: 'format', ...binary }).clearAsync();
  await root.close();
}
