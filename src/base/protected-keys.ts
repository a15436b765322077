/** Decides whether a request is protected from floods by `--protected-prefixes`. */

import { OpKind, type TxnOp, type TxnRequest } from '../../include/kvstore.ts';
import { FrameType, type Request } from '../../include/rpc.ts';
import { hasPrefix } from './key-prefix.ts';

type Keys = { readonly key: Buffer; readonly rangeEnd?: Buffer };

/** The prefixes that a member protects. */
export class ProtectedKeys {
  readonly #prefixes: readonly Buffer[];

  constructor(prefixes: readonly string[] = []) {
    this.#prefixes = prefixes.map((prefix) => Buffer.from(prefix));
  }

  /** Returns whether a key is under a protected prefix. */
  has(key: Buffer): boolean {
    for (const prefix of this.#prefixes) if (hasPrefix(key, prefix)) return true;
    return false;
  }

  /** Returns whether a request names only single keys, all under protected prefixes. */
  covers(request: Request): boolean {
    if (this.#prefixes.length === 0) return false;
    switch (request.type) {
      case FrameType.Put:
      case FrameType.Range:
      case FrameType.DeleteRange:
        return this.#coversKeys(request.body);
      case FrameType.Txn:
        return this.#coversTxn(request.body);
      default:
        return false;
    }
  }

  #coversTxn({ compares, success, failure }: TxnRequest): boolean {
    return (
      compares.every(this.#coversKeys) &&
      success.every(this.#coversOp) &&
      failure.every(this.#coversOp)
    );
  }

  readonly #coversOp = (op: TxnOp): boolean =>
    op.kind === OpKind.Txn ? this.#coversTxn(op.request) : this.#coversKeys(op.request);

  readonly #coversKeys = ({ key, rangeEnd }: Keys): boolean => !rangeEnd?.length && this.has(key);
}
