/** Bursts of lease renewals are queued, and streams take turns. */

import t from 'tap';
import {
  GrpcCode,
  RENEWALS_IN_FLIGHT_MAX,
  RENEWALS_WAITING_MAX,
} from '../../../../include/gateway.ts';
import type { LeaseKeepAliveResponse } from '../../../../src/etcd/schema/lease.ts';
import type { Call } from '../../../../src/gateway/calls/call.ts';
import type { NodeClient } from '../../../../src/gateway/calls/node-client.ts';
import { KeepAlives } from '../../../../src/gateway/v3/keep-alives.ts';

type Renew = { readonly body: { readonly id: bigint } };

/** Keep-alives in front of a node that responds when the test says so. */
function create() {
  const pending: (() => void)[] = [];
  const node = {
    send: ({ body }: Renew, resolve: (reply: object) => void) =>
      pending.push(() => resolve({ id: body.id, ttlSeconds: 5 })),
    header: () => undefined,
  };
  const keepAlives = new KeepAlives(node as unknown as NodeClient);
  const open = (leaseCount: number) => {
    const call = {
      ids: [] as bigint[],
      code: undefined as GrpcCode | undefined,
      isEnded: false,
      send: ({ ID: id }: LeaseKeepAliveResponse) => call.ids.push(id),
      end: ({ code }: { code: GrpcCode }) => Object.assign(call, { code, isEnded: true }),
    };
    const receiver = keepAlives.open(call as unknown as Call<LeaseKeepAliveResponse>);
    for (let id = 0; id < leaseCount; id += 1) receiver.onMessage({ ID: BigInt(id) });
    receiver.onHalfClose();
    return call;
  };
  /** Responds to the renewals in flight, newest first. */
  const respond = (): void => {
    for (const resolve of pending.splice(0).reverse()) resolve();
  };
  return { pending, open, respond };
}

t.test('a burst of 50,000 renewals is served in order', async (t) => {
  const { pending, open, respond } = create();
  const call = open(50_000);
  t.equal(pending.length, RENEWALS_IN_FLIGHT_MAX);
  while (pending.length > 0) respond();
  t.equal(call.ids.length, 50_000);
  t.ok(call.ids.every((id, at) => id === BigInt(at)));
  t.equal(call.code, GrpcCode.Ok);
});

t.test("a client with one lease does not wait for another client's burst", async (t) => {
  const { open, respond } = create();
  const [large, small] = [open(50_000), open(1)];
  respond();
  respond();
  t.strictSame([large.code, small.code], [undefined, GrpcCode.Ok]);
});

t.test('the queued renewals of a stream that has ended are not sent', async (t) => {
  const { pending, open, respond } = create();
  open(50_000).isEnded = true;
  respond();
  t.equal(pending.length, 0);
});

t.test('at the limit, the stream with the most renewals is ended', async (t) => {
  const { open, respond } = create();
  const [large, small] = [open(RENEWALS_WAITING_MAX), open(1)];
  t.equal(large.code, GrpcCode.ResourceExhausted);
  respond();
  respond();
  t.equal(small.code, GrpcCode.Ok);
});
