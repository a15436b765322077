/**
 * The load generator's client for kvorum's native protocol. A request is a prebuilt frame with the
 * id and key digits patched in. Successful replies are not decoded.
 *
 * A request's id is its slot plus one, so that no table is needed to match a reply to its slot.
 */

import {
  CompareResult,
  CompareTarget,
  NO_RANGE_END,
  OpKind,
  type RangeRequest,
} from '../../../include/kvstore.ts';
import {
  FRAME_HEADER_BYTES,
  FRAME_LENGTH_BYTES,
  FrameType,
  type Reply,
  type Request,
} from '../../../include/rpc.ts';
import {
  decodeError,
  decodeRedirect,
  decodeStamp,
  writePong,
} from '../../../src/rpc/codecs/connection.ts';
import { writeReply } from '../../../src/rpc/codecs/reply.ts';
import { writeRequest } from '../../../src/rpc/codecs/request.ts';
import { rangeOf } from '../../support/kvstore/store-requests.ts';
import { keyOf, keyOffsetsOf, Operation, patchKey, type Wire } from '../../support/wire/wire.ts';
import { framesOf, helloFrame } from './kvorum-frames.ts';

const TYPE_OFFSET = 4;
const ID_OFFSET = 6;

/**
 * Creates the client side of one connection.
 *
 * @param value the value of puts; the reply to a get must be at least this long
 */
export function createKvorumWire(operation: Operation, value: Buffer): Wire {
  const { bytes: template, versionOffset } = templateOf(operation, value);
  const keyOffsets = keyOffsetsOf(template, keyOf(0));
  const isGet = operation === Operation.GetLinearizable || operation === Operation.GetSerializable;
  const replyBytesMin = isGet ? value.length : 0;
  const okOffset = successOffset(operation);
  let owed: Buffer | undefined;
  let failure = 'none';

  const request: Wire['request'] = (out, offset, slot, keyNumber, version) => {
    template.copy(out, offset);
    out.writeUInt32BE(slot + 1, offset + ID_OFFSET);
    for (const keyOffset of keyOffsets) patchKey(out, offset + keyOffset, keyNumber);
    if (versionOffset > 0) out.writeUInt32BE(version, offset + versionOffset + 4);
    return offset + template.length;
  };

  const isOk = (bytes: Buffer, at: number): boolean => okOffset === 0 || bytes[at + okOffset] !== 0;

  const read: Wire['read'] = (bytes, answered) => {
    let at = 0;
    while (bytes.length - at >= FRAME_HEADER_BYTES) {
      const end = at + FRAME_LENGTH_BYTES + bytes.readUInt32BE(at);
      if (end > bytes.length) break;
      const type = bytes[at + TYPE_OFFSET];
      const id = bytes.readUInt32BE(at + ID_OFFSET);
      if (type === FrameType.Reply && end - at >= replyBytesMin && isOk(bytes, at)) {
        answered(id - 1, true);
      } else if (type === FrameType.Ping) {
        const stamp = decodeStamp(bytes, at + FRAME_HEADER_BYTES, end);
        owed = framesOf((writer) => writePong(writer, id, stamp));
      } else if (type !== FrameType.Hello) {
        failure = failureOf(type, bytes, at + FRAME_HEADER_BYTES, end);
        if (id === 0) throw new Error(`kvorum closed the connection: ${failure}`);
        answered(id - 1, false);
      }
      at = end;
    }
    return at;
  };

  const takeOwed = (): Buffer | undefined => {
    const bytes = owed;
    owed = undefined;
    return bytes;
  };

  return {
    opening: helloFrame(),
    requestBytesMax: template.length,
    request,
    read,
    takeOwed,
    lastFailure: () => failure,
  };
}

/** The frame of an operation on key 0, and the offset of its version. */
type Template = { readonly bytes: Buffer; readonly versionOffset: number };

function templateOf(operation: Operation, value: Buffer): Template {
  const frameFor = (number: number): Buffer =>
    framesOf((writer) => writeRequest(writer, 1, requestOf(operation, value, number)));
  const bytes = frameFor(0);
  return { bytes, versionOffset: counterOffset(bytes, frameFor(1)) };
}

/** @param number the version that a compare-and-swap expects */
function requestOf(operation: Operation, value: Buffer, number: number): Request {
  const key = keyOf(0);
  const put = { key, value, lease: 0n, prevKv: false, ignoreValue: false, ignoreLease: false };
  switch (operation) {
    case Operation.Put:
      return { type: FrameType.Put, body: put };
    case Operation.CompareAndSwap:
      return {
        type: FrameType.Txn,
        body: {
          compares: [
            {
              ...{ key, rangeEnd: NO_RANGE_END, value: Buffer.alloc(0), lease: 0n },
              ...{ target: CompareTarget.Version, result: CompareResult.Equal, counter: number },
            },
          ],
          success: [{ kind: OpKind.Put, request: put }],
          failure: [],
        },
      };
    default: {
      const serializable = operation === Operation.GetSerializable;
      return { type: FrameType.Range, body: { ...plainRange(key), serializable } };
    }
  }
}

/** Returns the offset of `succeeded` in a transaction's reply, or 0 for other operations. */
function successOffset(operation: Operation): number {
  if (operation !== Operation.CompareAndSwap) return 0;
  const header = { clusterId: 0n, nodeId: 0, revision: 0, term: 0 };
  const frameFor = (succeeded: boolean): Buffer => {
    const reply: Reply = { type: FrameType.Txn, body: { ...header, succeeded, results: [] } };
    return framesOf((writer) => writeReply(writer, 1, reply));
  };
  const [bytes, others] = [frameFor(false), frameFor(true)];
  return bytes.findIndex((byte, at) => byte !== others[at]);
}

/** Returns the offset of a 64-bit counter that is 0 in `zero` and 1 in `one`, or 0 if none is. */
function counterOffset(zero: Buffer, one: Buffer): number {
  const last = zero.findIndex((byte, at) => byte !== one[at]);
  return last < 0 ? 0 : last - 7;
}

/** Returns a linearizable read of one key. */
export function plainRange(key: Buffer): RangeRequest {
  return rangeOf('', '', { key });
}

function failureOf(type: number | undefined, bytes: Buffer, start: number, end: number): string {
  if (type === FrameType.Error) return decodeError(bytes, start, end).message;
  if (type === FrameType.Redirect) {
    return `redirected to node ${decodeRedirect(bytes, start, end).leaderId}`;
  }
  return type === FrameType.Reply ? 'the reply says no' : `frame of type ${type}`;
}
