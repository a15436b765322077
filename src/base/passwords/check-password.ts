/** Password validation that does not need the hash. */

import { ErrorCode, KvorumError, PASSWORD_BYTES_MAX } from '../../../include/rpc.ts';

/** Checks a password's length. @throws KvorumError PasswordTooLong */
export function checkPassword(password: string): void {
  const bytes = Buffer.byteLength(password);
  if (bytes <= PASSWORD_BYTES_MAX) return;
  const reason =
    `kvorum: the password is ${bytes} bytes long, but the limit is ` +
    `${PASSWORD_BYTES_MAX} bytes; choose a shorter one`;
  throw new KvorumError(ErrorCode.PasswordTooLong, reason);
}
