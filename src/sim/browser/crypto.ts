/** Browser shim for the parts of `node:crypto` that simulated nodes use. */

import { hmac } from '@noble/hashes/hmac.js';
import { sha1 } from '@noble/hashes/legacy.js';
import { sha256 } from '@noble/hashes/sha2.js';

/** An incremental hash. */
class Digest {
  readonly #hash: { update(bytes: Uint8Array): unknown; digest(): Uint8Array };

  constructor(hash: { update(bytes: Uint8Array): unknown; digest(): Uint8Array }) {
    this.#hash = hash;
  }

  update(part: string | Uint8Array): this {
    this.#hash.update(Buffer.from(part));
    return this;
  }

  digest(): Buffer {
    return Buffer.from(this.#hash.digest());
  }
}

export function createHash(name: 'sha1' | 'sha256'): Digest {
  return new Digest(name === 'sha1' ? sha1.create() : sha256.create());
}

export function createHmac(_name: 'sha256', key: Uint8Array): Digest {
  return new Digest(hmac.create(sha256, key));
}

export function randomBytes(sizeBytes: number): Buffer {
  return Buffer.from(crypto.getRandomValues(new Uint8Array(sizeBytes)));
}

export function timingSafeEqual(one: Uint8Array, other: Uint8Array): boolean {
  return Buffer.compare(one, other) === 0;
}
