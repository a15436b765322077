/**
 * Keeps the cluster secret out of changes files. The entry that enables authentication ends with
 * it, and its holder could act as any user of the running cluster. A restore drops it anyway.
 *
 * The mask has the secret's CRC-32, so the entry keeps its fingerprint and its file's digests. A
 * timeline whose earlier files hold the secret therefore continues. The CRC reveals 32 of 256 bits.
 */

import { crc32 } from 'node:zlib';
import { AuthAction, CLUSTER_SECRET_BYTES } from '../../../include/kvstore.ts';
import { type Entry, EntryType } from '../../../include/raft.ts';
import { FrameType } from '../../../include/rpc.ts';
import { unwrapCommand } from '../../node/state-machine/unwrap-command.ts';
import { decodeCommand } from '../../rpc/codecs/command.ts';

/** CRC-32's polynomial, lowest bit first. */
const POLYNOMIAL = 0xedb8_8320;

/** Returns the entry, or a copy with a mask in place of the cluster secret. */
export function maskSecret(entry: Entry): Entry {
  const { type, data } = entry;
  const start = data.length - CLUSTER_SECRET_BYTES;
  // Decoding every entry would cost too much. The command's type and action precede the secret.
  const mayEnable = data[start - 2] === FrameType.Auth && data[start - 1] === AuthAction.Enable;
  if (type !== EntryType.Command || !mayEnable) return entry;
  const command = unwrapCommand(decodeCommand(data));
  if (command.type !== FrameType.Auth || command.body.action !== AuthAction.Enable) return entry;
  return { ...entry, data: Buffer.concat([data.subarray(0, start), maskOf(command.body.secret)]) };
}

/** Returns zeros, and four last bytes that are found by running the CRC backwards over them. */
function maskOf(secret: Buffer): Buffer {
  const mask = Buffer.alloc(secret.length);
  let state = ~crc32(secret);
  for (let bit = 0; bit < 32; bit += 1) {
    state = state < 0 ? ((state ^ POLYNOMIAL) << 1) | 1 : state << 1;
  }
  mask.writeInt32LE(state ^ ~crc32(mask.subarray(0, -4)), mask.length - 4);
  return mask;
}
