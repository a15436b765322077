/** Lease keep-alives in etcd's protocol: one stream per connection, with responses in order. */

import { ETCD_METHODS, etcdRequestBody } from '../../support/wire/etcd-messages.ts';
import { EtcdStream } from '../../support/wire/etcd-stream.ts';
import { H2Type, h2Frame } from '../../support/wire/http2-frames.ts';
import { findField, PADDED_VARINT_BYTES, writePaddedVarint } from '../../support/wire/protobuf.ts';
import { leaseOf, Operation, type Wire } from '../../support/wire/wire.ts';

/** Maximum requests in flight on a connection. */
const INFLIGHT_MAX = 1 << 12;

/** The `TTL` field of LeaseKeepAliveResponse, which is absent if the lease no longer exists. */
const TTL_FIELD = 3;

const STREAM = 1;

/** Creates the client side of one connection. */
export function createEtcdKeepAliveWire(authority: string): Wire {
  const stream = new EtcdStream(ETCD_METHODS[Operation.KeepAlive], authority);
  const body = etcdRequestBody(Operation.KeepAlive, Buffer.alloc(0));
  const template = h2Frame(H2Type.Data, 0, STREAM, body);
  /** Slots in the order of their requests. */
  const slots = new Uint32Array(INFLIGHT_MAX);
  let askedCount = 0;
  let answeredCount = 0;
  let failure = 'none';
  return {
    opening: stream.opening,
    requestBytesMax: template.length,
    request: (out, offset, slot, keyNumber) => {
      const end = offset + template.length;
      template.copy(out, offset);
      writePaddedVarint(out, end - PADDED_VARINT_BYTES, leaseOf(keyNumber));
      slots[askedCount % INFLIGHT_MAX] = slot;
      askedCount += 1;
      if (askedCount - answeredCount > INFLIGHT_MAX) throw new Error('too many are in flight');
      stream.spend(body);
      return end;
    },
    read: (bytes, answered) =>
      stream.read(bytes, (message, start, end) => {
        const isOk = findField(message, start, end, TTL_FIELD) >= 0;
        if (!isOk) failure = 'the lease is gone';
        const slot = slots[answeredCount % INFLIGHT_MAX]!;
        answeredCount += 1;
        answered(slot, isOk);
      }),
    takeOwed: () => stream.takeOwed(),
    lastFailure: () => failure,
  };
}
