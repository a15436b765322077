/** AWS's backoff, for the failures that happen outside a call of its S3 client. */

import { StandardRetryStrategy } from '@smithy/core/retry';

/** Returns a function that waits before a retry, or returns false once none is left. */
export function createBackoff(retryCount: number): () => Promise<boolean> {
  const strategy = new StandardRetryStrategy(retryCount + 1);
  let token = strategy.acquireInitialRetryToken('');
  return () => {
    token = token.then((last) =>
      strategy.refreshRetryTokenForRetry(last, { errorType: 'TRANSIENT' }),
    );
    return token.then(
      () => true,
      () => false,
    );
  };
}
