/** Generates the requests of a migration. */

import { CopyAction, type CopyOperation, type CopyRequest } from '../../../../include/kvstore.ts';
import type { Random } from '../../../../src/base/random.ts';
import { drawCounter, drawFlag, drawLease } from '../generate.ts';
import { drawPut, drawTxn } from './generate-requests.ts';

export function drawCopy(random: Random): CopyRequest {
  const [after, revision, id] = [drawCounter(random), drawCounter(random), drawLease(random)];
  const { key, value, lease } = drawPut(random);
  const changes = [{ key, value, createRevision: after, version: drawCounter(random), lease }];
  const operations: readonly CopyOperation[] = [
    { action: CopyAction.Claim },
    { action: CopyAction.Demote },
    { action: CopyAction.Fence },
    { action: CopyAction.Unfence },
    { action: CopyAction.Replay, after, revision, isCompacted: drawFlag(random), changes },
    { action: CopyAction.ReplayTxn, after, txn: drawTxn(random) },
    { action: CopyAction.SetLease, id, ttlSeconds: drawCounter(random) },
    { action: CopyAction.DropLease, id },
    { action: CopyAction.Compact, revision },
    { action: CopyAction.Promote, revision, keyCount: drawCounter(random) },
  ];
  return { epoch: random.below(2 ** 32), ...operations[random.below(operations.length)]! };
}
