/** Runs a server's own requests through its node, in the background. */

import type { Log } from '../../../include/log.ts';
import type { NodeId } from '../../../include/node.ts';
import { messageOf } from '../../base/errors.ts';
import { connectToOwnNode, type MembershipClient, type OwnNode } from './member-client.ts';

/** Delay before the next attempt, in milliseconds. */
const RETRY_MS = 1_000;

/** A member whose node has started. */
export type RunningMember = {
  readonly id: NodeId;
  readonly node: OwnNode;
  readonly log: Log;
  /** Aborts when the node is about to stop. */
  readonly stopped: AbortSignal;
};

/**
 * Repeats an attempt through the member's own node until it returns true or the member stops.
 *
 * @param event logged when an attempt fails
 */
export async function repeatUntilDone(
  { node, log, stopped }: RunningMember,
  event: string,
  attempt: (client: MembershipClient) => Promise<boolean>,
): Promise<void> {
  const client = connectToOwnNode(node);
  stopped.addEventListener('abort', () => void client.close(), { once: true });
  let failedCount = 0;
  while (!stopped.aborted) {
    try {
      if (await attempt(client)) break;
    } catch (cause) {
      if (stopped.aborted) break;
      failedCount += 1;
      // The first attempt may fail while a member that has just joined receives its data.
      const level = failedCount === 1 ? 'debug' : 'warn';
      log[level](event, { reason: messageOf(cause) });
    }
    await new Promise<void>((resolve) => void setTimeout(resolve, RETRY_MS).unref());
  }
  await client.close();
}
