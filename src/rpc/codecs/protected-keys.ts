/** Decides whether a request is protected from floods by `--protected-prefixes`. */

import type { OwnRequest } from '../../../include/rpc.ts';
import { someRange } from './request-keys.ts';

/** Stands for one part of a key: any bytes up to and including the next slash. */
const WILDCARD = '*/';

const SLASH = 0x2f;

/** Returns whether each asterisk of a prefix is a wildcard. */
export function isPrefixPattern(pattern: string): boolean {
  return !pattern.replaceAll(WILDCARD, '').includes('*');
}

/** The prefixes that a member protects. */
export class ProtectedKeys {
  /** For each prefix, the bytes before, between and after its wildcards. */
  readonly #patterns: readonly (readonly Buffer[])[];

  constructor(prefixes: readonly string[]) {
    this.#patterns = prefixes.map((each) => each.split(WILDCARD).map((part) => Buffer.from(part)));
  }

  /** Returns whether a range is a single key under a protected prefix. */
  readonly has = (key: Buffer, rangeEnd?: Buffer): boolean => {
    if (rangeEnd !== undefined && rangeEnd.length > 0) return false;
    for (const parts of this.#patterns) if (startsLike(key, parts)) return true;
    return false;
  };

  /** Returns whether a request names protected keys, and no others. */
  covers(request: OwnRequest): boolean {
    return !someRange(request, this.#lacks) && someRange(request, this.has);
  }

  readonly #lacks = (key: Buffer, rangeEnd: Buffer): boolean => !this.has(key, rangeEnd);
}

function startsLike(key: Buffer, parts: readonly Buffer[]): boolean {
  let offset = 0;
  for (let slot = 0; slot < parts.length; slot += 1) {
    if (slot > 0) {
      offset = key.indexOf(SLASH, offset) + 1;
      if (offset === 0) return false;
    }
    const part = parts[slot]!;
    for (let at = part.length - 1; at >= 0; at -= 1) {
      if (key[offset + at] !== part[at]) return false;
    }
    offset += part.length;
  }
  return true;
}
