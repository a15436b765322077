/** The password hashes that UserAdd and UserChangePassword store without running bcrypt. */

import { GrpcCode } from '../../../include/gateway.ts';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import { RpcError } from '../calls/call.ts';

/**
 * A stored hash that no password matches. It differs from the empty hash, which marks a user who
 * can never be given a password.
 */
export const UNUSABLE_HASH = '*';

const BASE64 = /^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$/;
const BCRYPT_HASH = /^\$2[aby]\$(?:0[4-9]|[12]\d|3[01])\$[./A-Za-z0-9]{53}$/;

/** Longest `hashedPassword` that is parsed. A valid one has 80 characters. */
const FIELD_CHARACTERS_MAX = 1_024;

/**
 * Decodes a `hashedPassword` field: a bcrypt hash in base64. Line breaks are ignored, as in Go,
 * because the `base64` command wraps its output.
 *
 * @throws KvorumError NoPasswordUser if it is not base64, which is etcd's error for this case
 * @throws RpcError if it does not contain a bcrypt hash
 */
export function decodeHashedPassword(field: string): string {
  if (field.length <= FIELD_CHARACTERS_MAX) {
    const text = field.replace(/[\r\n]/g, '');
    if (!BASE64.test(text)) throw new KvorumError(ErrorCode.NoPasswordUser);
    const hash = Buffer.from(text, 'base64').toString('latin1');
    if (BCRYPT_HASH.test(hash)) return hash;
  }
  const reason = 'kvorum: hashedPassword must be a base64-encoded bcrypt hash ($2a$, $2b$ or $2y$)';
  throw new RpcError(GrpcCode.InvalidArgument, reason);
}
