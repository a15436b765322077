/** Reads anything that was thrown. */

import { type ErrorCode, KvorumError } from '../../include/errors.ts';

/** Returns an error's message, or the thrown value as text. */
export function messageOf(cause: unknown): string {
  return cause instanceof Error ? cause.message : String(cause);
}

/** Returns an error's `code` property, such as ENOENT. */
export function codeOf(cause: unknown): unknown {
  return cause instanceof Error && 'code' in cause ? cause.code : undefined;
}

/** Returns an error's code as text, or else the whole error. */
export function codeTextOf(cause: unknown): string {
  return String(codeOf(cause) ?? cause);
}

/** Returns whether `cause` is a KvorumError with this code. */
export function hasCode(cause: unknown, code: ErrorCode): boolean {
  return cause instanceof KvorumError && cause.code === code;
}

/** A `catch` handler for a request whose result is optional. Rethrows all but a KvorumError. */
export function ignoreRequestError(cause: unknown): undefined {
  if (!(cause instanceof KvorumError)) throw cause;
}

/** Returns a `catch` handler that rethrows all but a KvorumError with this code. */
export function ignoreCode(code: ErrorCode): (cause: unknown) => undefined {
  return (cause) => {
    if (!hasCode(cause, code)) throw cause;
  };
}

const DISK_FULL_CODES: readonly unknown[] = ['ENOSPC', 'EDQUOT'];

/** Returns whether an error means that the disk is full or the user's disk quota is exceeded. */
export function isDiskFullError(error: unknown): boolean {
  return DISK_FULL_CODES.includes(codeOf(error));
}
