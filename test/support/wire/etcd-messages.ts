/** Prebuilt messages of etcd's rpc.proto, with key 0 as a placeholder. */

import { bytesField, paddedField, varintField } from './protobuf.ts';
import { keyOf, Operation } from './wire.ts';

const GRPC_ENVELOPE_BYTES = 5;

/** The gRPC method of each operation. */
export const ETCD_METHODS: Readonly<Record<Operation, string>> = {
  [Operation.Put]: '/etcdserverpb.KV/Put',
  [Operation.GetLinearizable]: '/etcdserverpb.KV/Range',
  [Operation.GetSerializable]: '/etcdserverpb.KV/Range',
  [Operation.CompareAndSwap]: '/etcdserverpb.KV/Txn',
};

/** The gRPC method of a watch stream. */
export const ETCD_WATCH_METHOD = '/etcdserverpb.Watch/Watch';

/** Adds gRPC's length prefix to a message. */
export function inEnvelope(message: Buffer): Buffer {
  const envelope = Buffer.alloc(GRPC_ENVELOPE_BYTES);
  envelope.writeUInt32BE(message.length, 1);
  return Buffer.concat([envelope, message]);
}

/** Returns the request body for an operation. */
export function etcdRequestBody(operation: Operation, value: Buffer): Buffer {
  return inEnvelope(messageOf(operation, value));
}

/** WatchRequest {create_request=1 {key=1}}. */
export function etcdWatchMessage(key: Buffer): Buffer {
  return bytesField(1, bytesField(1, key));
}

/**
 * Encodes one of these messages:
 * - PutRequest {key=1, value=2}
 * - RangeRequest {key=1, serializable=7}
 * - TxnRequest {compare=1 {key=3, version=4}, success=2 {request_put=2}}
 *
 * The compare omits its result and target, whose defaults are EQUAL and VERSION.
 */
function messageOf(operation: Operation, value: Buffer): Buffer {
  const key = bytesField(1, keyOf(0));
  switch (operation) {
    case Operation.Put:
      return Buffer.concat([key, bytesField(2, value)]);
    case Operation.GetLinearizable:
      return key;
    case Operation.GetSerializable:
      return Buffer.concat([key, varintField(7, 1)]);
    case Operation.CompareAndSwap:
      return Buffer.concat([
        bytesField(1, bytesField(3, keyOf(0)), paddedField(4, 0)),
        bytesField(2, bytesField(2, key, bytesField(2, value))),
      ]);
  }
}
