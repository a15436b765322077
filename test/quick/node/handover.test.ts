/** A stopping leader waits for its successor for as long as that is online. */

import t from 'tap';
import { LEADER_TRANSFER_TIMEOUT_MS } from '../../../include/node.ts';
import { waitForTransfer } from '../../../src/node/handover.ts';
import type { Responder } from '../../../src/node/respond/responder.ts';
import { ManualClock } from '../../support/rpc/manual-clock.ts';

/** Starts a transfer, and tracks whether the shutdown is still waiting for it. */
function beginTransfer() {
  const clock = new ManualClock();
  const state = { isThere: true, isWaiting: true, responder: undefined as Responder | undefined };
  const over = waitForTransfer(
    clock,
    () => state.isThere,
    (responder) => {
      state.responder = responder;
    },
  ).then(() => {
    state.isWaiting = false;
  });
  return { clock, state, over };
}

t.test('the wait ends when another member is the leader', async (t) => {
  const { clock, state, over } = beginTransfer();
  state.responder!.redirect(0, undefined as never);
  await over;
  t.equal(clock.alarmCount, 0, 'no timer is left');
});

t.test('the wait ends when the successor goes offline during its election', async (t) => {
  const { clock, state, over } = beginTransfer();
  clock.advance(LEADER_TRANSFER_TIMEOUT_MS / 4);
  await Promise.resolve();
  t.ok(state.isWaiting);
  state.isThere = false;
  clock.advance(LEADER_TRANSFER_TIMEOUT_MS / 4);
  await over;
  t.equal(clock.alarmCount, 0);
});

t.test('the wait ends at the timeout if no member takes over', async () => {
  const { clock, over } = beginTransfer();
  clock.advance(LEADER_TRANSFER_TIMEOUT_MS);
  await over;
});
