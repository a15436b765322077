/**
 * Opens a store and writes 24 MiB to it under an address-space limit, and prints the outcome.
 * Arguments: the data directory, then the MiB left for maps at the open and during the writes.
 */

import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { StoreError, Table } from '../../../../include/kvstore.ts';
import { RUNTIME_BYTES } from '../../../../src/base/mappable-bytes.ts';
import { createLmdbLocation } from '../../../../src/kvstore/lmdb/store-directory.ts';

const MIB = 1024 * 1024;
const [directory, openMib, writeMib] = process.argv.slice(2);

/** Sets this process's soft limit relative to what it has mapped now. */
function leaveMib(spareMib: number): void {
  const usedKib = Number(/^VmSize:\s+(\d+)/m.exec(readFileSync('/proc/self/status', 'utf8'))![1]);
  const limitBytes = usedKib * 1024 + RUNTIME_BYTES + spareMib * MIB;
  execFileSync('prlimit', [`--pid=${process.pid}`, `--as=${limitBytes}:`]);
}

try {
  const home = createLmdbLocation(directory!);
  // Starts the thread pool, whose stacks and arenas take address space.
  await Promise.all(Array.from({ length: 16 }, home.discardIncoming));
  leaveMib(Number(openMib));
  const map = await home.open();
  leaveMib(Number(writeMib));
  const value = Buffer.alloc(MIB, 7);
  let isIntact = true;
  for (let slot = 0; slot < 24; slot += 1) {
    map.put(Table.Keys, Buffer.of(slot), value);
    if (slot % 4 === 3) await map.flush();
    isIntact &&= map.get(Table.Keys, Buffer.of(slot >> 1))?.equals(value) === true;
  }
  await map.close();
  console.log(isIntact ? 'written' : 'wrong value');
} catch (error) {
  if (!(error instanceof StoreError)) throw error;
  console.log(error.message);
  process.exit(1);
}
