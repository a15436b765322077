/** A file descriptor for `using`. Node.js has that only for its asynchronous file handles. */

import { closeSync, type Mode, type OpenMode, openSync } from 'node:fs';

/** An open file, which is closed at the end of its scope. */
export type OpenFile = Disposable & { readonly fd: number };

/** Opens a file, and blocks until that is done. @throws the system's error */
export function openFileNow(path: string, flags: OpenMode, mode?: Mode): OpenFile {
  const fd = openSync(path, flags, mode);
  return { fd, [Symbol.dispose]: () => closeSync(fd) };
}
