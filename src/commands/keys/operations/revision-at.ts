/** Finds the revision for `kvorum get --time`, or explains why none is certain. */

import type { OperatorClient } from '../../../../include/client.ts';
import { NO_TIME, STAMP_SKEW_MS } from '../../../../include/kvstore.ts';
import { CommandError, ExitCode, rejectArguments } from '../../line/errors.ts';

/** Returns the revision that was current at a time. @throws CommandError, KvorumError */
export async function revisionAt(client: OperatorClient, atMs: number): Promise<number> {
  const time = new Date(atMs).toISOString();
  if (atMs > Date.now() + STAMP_SKEW_MS) rejectArguments(`--time ${time} is in the future`);
  const request = { revisions: [], atMs: Math.max(0, Math.floor(atMs)) };
  const { revisionMin, revisionMax, oldestMs } = await client.times(request);
  if (revisionMin === revisionMax) return revisionMin;

  let reason =
    "a leader's clock was set back, and it could be any revision from " +
    `${revisionMin} to ${revisionMax}; choose one with --rev`;
  if (oldestMs === NO_TIME) {
    reason = 'times are recorded from the first write after all members run 0.4; use --rev';
  } else if (atMs < oldestMs) {
    reason =
      `the history before ${new Date(oldestMs).toISOString()} is compacted or has no times; ` +
      'use a later time, --rev or a backup';
  }
  throw new CommandError(ExitCode.Error, `the revision at ${time} is unknown: ${reason}`);
}
