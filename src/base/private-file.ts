/** Protects the files that a member appends to, which name keys and users. */

import { fchmodSync, fchownSync, fstatSync } from 'node:fs';

/** The mode of a new log file or audit log. */
export const PRIVATE_FILE_MODE = 0o600;

/** Removes all access of other users from an open file. Its group keeps what it was granted. */
export function closeToOthers(descriptor: number): void {
  const status = fstatSync(descriptor);
  if (!status.isFile() || (status.mode & 0o007) === 0) return;
  try {
    fchmodSync(descriptor, status.mode & 0o770);
  } catch {
    // Another user owns the file, or its file system has no modes. Neither may stop a member.
  }
}

/** Gives an open file the group of another, and then its mode, without access for other users. */
export function copyAccess(from: number, to: number): void {
  const { gid, mode } = fstatSync(from);
  try {
    // The systemd unit forbids this call, even if it would change nothing.
    if (fstatSync(to).gid !== gid) fchownSync(to, -1, gid);
    fchmodSync(to, mode & 0o770);
  } catch {
    // This process may not choose that group, so the file stays private.
  }
}
