/** Replaces a store's file with another, atomically and durably. */

import { rename } from 'node:fs/promises';
import { dirname } from 'node:path';
import { codeOf } from '../../base/errors.ts';
import { syncDirectory } from '../../base/sync-directory.ts';
import { lockFileOf } from './lock-file.ts';
import type { FullDiskRetry } from './preallocate.ts';

/** The errors after which a rename has certainly changed nothing. */
const REFUSAL_CODES: readonly unknown[] = ['ENOSPC', 'EDQUOT', 'ENOENT', 'EACCES'];

/**
 * Renames a synced store file that is not open over the one at `to`. Its lock file moves with it,
 * so opening it needs no free space, and the old file's readers keep a lock file of their own.
 *
 * @param retry applies to the steps after the rename, which cannot be undone
 * @param onChanged called once the old file may have been replaced, even if this then rejects
 */
export function replaceStoreFile(
  from: string,
  to: string,
  retry: FullDiskRetry,
  onChanged: () => void = () => {},
): Promise<void> {
  return syncDirectory(dirname(to), async () => {
    await rename(from, to).then(onChanged, (cause: unknown) => {
      if (!REFUSAL_CODES.includes(codeOf(cause))) onChanged();
      throw cause;
    });
    await retry(() => rename(lockFileOf(from), lockFileOf(to)));
  });
}
