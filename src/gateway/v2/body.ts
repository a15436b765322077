/** Reads the body of a request whole. What all clients have begun and not ended has one budget. */

import { type Budget, Share } from '../calls/budget.ts';
import { RpcError } from '../calls/call.ts';
import { answerText, type Exchange } from '../http/exchange.ts';

/**
 * Reads a body.
 *
 * @param onWhole gets it, one character a byte
 * @param onTooLong is called instead, once, beyond `bytesMax`; the connection ends with the answer
 */
export function readBody(
  exchange: Exchange,
  budget: Budget,
  bytesMax: number,
  onWhole: (body: string) => void,
  onTooLong: () => void,
): void {
  const share = new Share(budget);
  let body = '';
  let isDone = false;
  const finish = (): void => {
    isDone = true;
    body = '';
    share.hold(0);
  };
  exchange.listener = {
    onBody: (chunk) => {
      if (isDone) return;
      body += chunk.toString('latin1');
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
        answerText(exchange, 503, `${error.message}\n`, { connection: 'close' });
      }
    },
    onEnd: () => {
      if (isDone) return;
      const whole = body;
      finish();
      onWhole(whole);
    },
    onClosed: finish,
    onDrain: () => {},
  };
}
