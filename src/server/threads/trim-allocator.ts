/**
 * Returns the C allocator's free pages to the system.
 *
 * On its own, glibc shrinks a heap only from its end, so one live buffer keeps all freed memory
 * below it resident. Only `malloc_trim` releases that, and Node.js has no binding for it. Its
 * SQLite module can call a named function of a library, though, as the entry point of an extension.
 * `malloc_trim` takes the first argument, a pointer, as the free bytes to leave at the end of the
 * main heap, which `free` trims anyway. It ignores the other arguments.
 */

import { createRequire } from 'node:module';

/** The part of `node:sqlite` that is used. The types of Node.js 20 lack the module. */
type Sqlite = {
  readonly DatabaseSync: new (
    path: string,
    options: { readonly allowExtension: boolean },
  ) => { loadExtension(library: string, entryPoint: string): void; close(): void };
};

/** Trims the allocator. Returns whether that released memory; without glibc it never does. */
export function trimAllocator(): boolean {
  // Other systems may search the working directory for the library.
  if (process.platform !== 'linux') return false;
  try {
    const { DatabaseSync } = createRequire(process.execPath)('node:sqlite') as Sqlite;
    const database = new DatabaseSync(':memory:', { allowExtension: true });
    try {
      database.loadExtension('libc.so.6', 'malloc_trim');
    } finally {
      database.close();
    }
    return false;
  } catch (cause) {
    // `malloc_trim` returns 1 if it has released memory, which SQLite reports as this failure.
    return String(cause).includes('error during initialization');
  }
}
