/** Password validation that does not need the hash. */

import { ErrorCode, KvorumError, PASSWORD_BYTES_MAX } from '../../../include/rpc.ts';

/** Checks a password's length. @throws KvorumError PasswordTooLong */
export function checkPassword(password: string): void {
  const bytes = Buffer.byteLength(password);
  if (bytes <= PASSWORD_BYTES_MAX) return;
  const reason = `kvorum: a password has at most ${PASSWORD_BYTES_MAX} bytes, this one ${bytes}`;
  throw new KvorumError(ErrorCode.PasswordTooLong, reason);
}
