/** The v2 waits (long-poll watches) of one client. */

import t from 'tap';
import { NO_V2_TIME, type V2Response } from '../../../../include/kvstore.ts';
import { ERRORS, type ErrorCode, FrameType, type V2WatchRequest } from '../../../../include/rpc.ts';
import { ClientV2Waits } from '../../../../src/node/admit/v2-waits.ts';
import type { Member } from '../../../../src/node/member/member.ts';
import { NO_FLOW_CONTROL } from '../../../../src/node/respond/responder.ts';
import { treePut } from '../../../support/kvstore/v2/tree-requests.ts';
import { LoneMember } from '../../../support/node/lone-member.ts';
import { until } from '../../../support/wait.ts';

/** A client that records what it receives. */
class Waiter {
  readonly told: string[] = [];
  isFull = false;
  readonly waits: ClientV2Waits;

  constructor(member: Member) {
    this.waits = new ClientV2Waits(member, {
      isFull: () => this.isFull,
      deliver: (watchId, answer) => this.told.push(`${watchId} told ${show(answer)}`),
      cancelled: (watchId, code) => this.told.push(`${watchId} ended ${nameOf(code)}`),
    });
  }

  wait(watchId: number, path: string, more: Partial<V2WatchRequest> = {}): void {
    const responder = {
      ...NO_FLOW_CONTROL,
      respond: (_id: number, reply: { readonly type: number; readonly body: object }) => {
        this.told.push(`${watchId} answer ${show(reply.body as V2Response)}`.trim());
      },
      reject: (_id: number, code: ErrorCode) =>
        this.told.push(`${watchId} refused ${nameOf(code)}`),
      redirect: () => this.told.push('redirected'),
    };
    const request = { watchId, path, isRecursive: true, fromIndex: 0, eventsMax: 1, ...more };
    this.waits.request(responder, 1, request);
  }
}

const nameOf = (code: ErrorCode): string => ERRORS.get(code)?.name ?? `${code}`;

function show({ events, refusal }: V2Response): string {
  if (refusal !== undefined) return `refusal ${refusal.errorCode}`;
  return events.map(({ node }) => `${node.key}@${node.modifiedIndex}`).join(' ');
}

async function start(t: Parameters<typeof LoneMember.start>[0]) {
  const lone = await LoneMember.start(t);
  const waiter = new Waiter(lone.member);
  const set = (path: string) => {
    const body = treePut(path, 'x', { time: NO_V2_TIME });
    return lone.write({ type: FrameType.V2Write, body });
  };
  return { lone, waiter, set };
}

t.test('a wait delivers one event and ends', async (t) => {
  const { lone, waiter, set } = await start(t);
  waiter.wait(1, '/a');
  waiter.wait(1, '/b');
  await set('/a/b');
  await set('/a/b');
  t.strictSame(waiter.told, ['1 answer', '1 refused WatchExists', '1 told /a/b@1']);
  t.equal(lone.member.store.v2.waitsCount(), 0);
  waiter.wait(1, '/a', { fromIndex: 1, eventsMax: 9 });
  t.equal(waiter.told.at(-1), '1 answer /a/b@1 /a/b@2', 'past events are in the response');
});

t.test('one event reaches thousands of waits, over several iterations', async (t) => {
  const { waiter, set } = await start(t);
  for (let watchId = 1; watchId <= 2_500; watchId += 1) waiter.wait(watchId, '/a');
  waiter.told.length = 0;
  await set('/a');
  t.ok(waiter.told.length < 2_500);
  waiter.waits.cancel(2_500);
  await until(() => waiter.waits.count === 0);
  t.strictSame(
    waiter.told,
    Array.from({ length: 2_499 }, (_, slot) => `${slot + 1} told /a@1`),
  );
});

t.test('a backpressured client receives missed events after it drains', async (t) => {
  const { lone, waiter, set } = await start(t);
  waiter.wait(1, '/a');
  waiter.wait(2, '/a');
  waiter.isFull = true;
  for (let count = 0; count < 3; count += 1) await set('/a');
  waiter.waits.drained();
  t.strictSame(waiter.told, ['1 answer', '2 answer'], 'it has not read yet');
  t.equal(lone.member.store.v2.waitsCount(), 0, 'no wait is registered meanwhile');
  waiter.isFull = false;
  waiter.waits.drained();
  t.strictSame(waiter.told.slice(2), ['1 told /a@1', '2 told /a@1']);
});

t.test('a cancelled or closed wait delivers nothing and is released', async (t) => {
  const { lone, waiter, set } = await start(t);
  for (const watchId of [1, 2, 3]) waiter.wait(watchId, '/a');
  waiter.waits.cancel(2);
  t.equal(lone.member.store.v2.waitsCount(), 2);
  waiter.waits.close();
  t.equal(lone.member.store.v2.waitsCount(), 0);
  await set('/a');
  t.strictSame(waiter.told, ['1 answer', '2 answer', '3 answer']);
});

t.test('a wait with id 0 gets a response and is not registered', async (t) => {
  const { lone, waiter } = await start(t);
  waiter.wait(0, '/a');
  t.strictSame(waiter.told, ['0 answer']);
  t.equal(lone.member.store.v2.waitsCount(), 0);
});
