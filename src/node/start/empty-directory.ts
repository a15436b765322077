/** Defines when a data directory counts as empty, for starts, restores and `kvorum diagnose`. */

/** The directory in which a restore builds its files. A failed restore may leave it behind. */
export const DRAFT_NAME = '.restoring';

/** The directory of self-signed certificates, which a start creates before it restores or joins. */
export const CERTIFICATES_NAME = 'fixtures';

/** What an empty data directory may hold. ext4 creates `lost+found` in the root of a volume. */
const IGNORED_NAMES = [DRAFT_NAME, CERTIFICATES_NAME, 'lost+found'];

/** Returns whether a data directory still counts as empty with an entry of this name. */
export function leavesEmpty(name: string): boolean {
  return IGNORED_NAMES.includes(name);
}
