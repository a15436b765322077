/** Buffers a v2 request body. The bodies of all clients share one memory budget. */

import { Chunks } from '../../base/chunks.ts';
import { type Budget, BudgetShare } from '../calls/budget.ts';
import { RpcError } from '../calls/call.ts';
import { type Exchange, respondText } from '../http/exchange.ts';

/**
 * Reads a complete request body.
 *
 * @param onComplete called with the body as Latin-1, which stays charged until `release` is called,
 *   because a request may wait long for its login
 * @param onTooLong called instead, once, if the body exceeds `bytesMax`; it must respond
 */
export function readBody(
  exchange: Exchange,
  budget: Budget,
  bytesMax: number,
  onComplete: (body: string, release: () => void) => void,
  onTooLong: () => void,
): void {
  const share = new BudgetShare(budget);
  const body = new Chunks();
  let isDone = false;
  const finish = (): void => {
    isDone = true;
    body.clear();
    share.hold(0);
  };
  exchange.listener = {
    onBody: (chunk) => {
      if (isDone) return;
      // A view would pin the buffer that the chunk was read into.
      body.push(Buffer.from(chunk));
      if (body.length > bytesMax) {
        finish();
        onTooLong();
        return;
      }
      try {
        share.hold(body.length);
      } catch (error) {
        if (!(error instanceof RpcError)) throw error;
        finish();
        respondText(exchange, 503, `${error.message}\n`, { connection: 'close' });
      }
    },
    onEnd: () => {
      if (isDone) return;
      const whole = body.take().toString('latin1');
      isDone = true;
      onComplete(whole, () => share.hold(0));
    },
    onClosed: () => isDone || finish(),
    onDrain: () => {},
  };
}
