/** Decides whether a request is protected from floods by `--protected-prefixes`. */

import type { OwnRequest } from '../../../include/rpc.ts';
import { hasPrefix } from '../../base/key-prefix.ts';
import { someRange } from './request-keys.ts';

/** The prefixes that a member protects. */
export class ProtectedKeys {
  readonly #prefixes: readonly Buffer[];

  constructor(prefixes: readonly string[]) {
    this.#prefixes = prefixes.map((prefix) => Buffer.from(prefix));
  }

  /** Returns whether a range is a single key under a protected prefix. */
  readonly has = (key: Buffer, rangeEnd?: Buffer): boolean => {
    if (rangeEnd !== undefined && rangeEnd.length > 0) return false;
    for (const prefix of this.#prefixes) if (hasPrefix(key, prefix)) return true;
    return false;
  };

  /** Returns whether a request names protected keys, and no others. */
  covers(request: OwnRequest): boolean {
    return !someRange(request, this.#lacks) && someRange(request, this.has);
  }

  readonly #lacks = (key: Buffer, rangeEnd: Buffer): boolean => !this.has(key, rangeEnd);
}
