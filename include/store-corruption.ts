/** The error for corruption in a store's file. Re-exported by include/kvstore.ts. */

import { ErrorCode, KvorumError } from './errors.ts';

/**
 * The store's file is corrupt: it differs from what was written. No result that depends on the
 * corrupt data may be returned. Reads fail with DataLoss, and an apply in progress halts the store
 * (Store.isHalted).
 */
export class StoreCorruption extends KvorumError {
  /** The corrupt file. */
  readonly path: string;

  /** @param what a short description of the corruption */
  constructor(path: string, what: string, options?: ErrorOptions) {
    super(ErrorCode.DataLoss, `kvorum: the store ${path} is corrupt: ${what}`, options);
    this.path = path;
  }
}
