/** Reports corruption in etcd's files, including records that do not decode. */

import { ErrorCode, KvorumError } from '../../include/rpc.ts';
import { decode } from './protobuf/decode.ts';
import type { MessageType } from './protobuf/schema.ts';
import { ProtobufError } from './protobuf/wire.ts';

/**
 * Returns the error for a corrupt etcd file. @param detail a short description of the corruption
 */
export function corruptFileError(detail: string): KvorumError {
  return new KvorumError(ErrorCode.FrameMalformed, `invalid etcd file: ${detail}`);
}

/** Decodes a record of an etcd file. Bytes fields are views. @throws KvorumError FrameMalformed */
export function decodeRecord<T>(type: MessageType<T>, bytes: Buffer): T {
  try {
    return decode(type, bytes, 0, bytes.length);
  } catch (error) {
    throw asCorruption(error);
  }
}

/** Converts a ProtobufError to the error for a corrupt file. Returns other errors unchanged. */
export function asCorruption(error: unknown): unknown {
  if (!(error instanceof ProtobufError)) return error;
  return corruptFileError(`a record is truncated or malformed: ${error.message}`);
}
