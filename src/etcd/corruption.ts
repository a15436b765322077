/** The error that all readers use for a corrupt etcd file. */

import { ErrorCode, KvorumError } from '../../include/rpc.ts';

/**
 * Returns the error for a corrupt etcd file. @param detail a short description of the corruption
 */
export function corruptFileError(detail: string): KvorumError {
  return new KvorumError(ErrorCode.FrameMalformed, `not a whole file of etcd: ${detail}`);
}
