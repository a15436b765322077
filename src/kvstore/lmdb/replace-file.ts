/** Replaces a store's file with another, atomically and durably. */

import { rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { codeOf } from '../../base/errors.ts';
import { syncDirectory } from '../../base/sync-directory.ts';
import { lockFileOf } from './lock-file.ts';

/** The errors after which a rename has certainly changed nothing. */
const REFUSAL_CODES: readonly unknown[] = ['ENOSPC', 'EDQUOT', 'ENOENT', 'EACCES'];

/**
 * Renames a synced store file that is not open over the one at `to`.
 *
 * @param onChanged called once the old file may have been replaced, even if this then rejects
 */
export function replaceStoreFile(
  from: string,
  to: string,
  onChanged: () => void = () => {},
): Promise<void> {
  return syncDirectory(dirname(to), async () => {
    await rename(from, to).then(onChanged, (cause: unknown) => {
      if (!REFUSAL_CODES.includes(codeOf(cause))) onChanged();
      throw cause;
    });
    // The old file may still have readers. They must not share the new file's lock file.
    await rm(lockFileOf(to), { force: true });
  });
}
