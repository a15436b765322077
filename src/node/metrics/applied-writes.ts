/** Counts applied writes in the same way as etcd. */

import {
  OpKind,
  type PutRequest,
  type TxnRequest,
  type TxnResult,
} from '../../../include/kvstore.ts';
import { LEASE_SECONDS_BOUNDS } from '../../../include/metrics.ts';
import { type Command, FrameType, type InternalCommand } from '../../../include/rpc.ts';
import { Histogram } from '../../base/metrics.ts';
import type { ApplyResult } from '../state-machine/apply-command.ts';

/** The counters of one member, since it started. */
export class AppliedWrites {
  puts = 0;
  /** Total bytes of the keys and values of all puts. */
  putBytes = 0;
  deletions = 0;
  txns = 0;
  /** Range operations inside transactions. */
  ranges = 0;
  leasesRevoked = 0;
  leasesExpired = 0;
  /** The TTL of each granted lease, in seconds. */
  readonly leaseTtls = new Histogram(LEASE_SECONDS_BOUNDS);

  /** Counts an applied write. */
  add(write: Command | InternalCommand, result: ApplyResult): void {
    if (typeof result === 'number') return;
    switch (write.type) {
      case FrameType.Put:
        return this.#countPut(write.body);
      case FrameType.DeleteRange:
        this.deletions += 1;
        return;
      case FrameType.Txn:
        if (!('results' in result)) return;
        this.txns += 1;
        return this.#countOperations(write.body, result);
      case FrameType.LeaseGrant:
        return this.leaseTtls.observe(write.body.ttlSeconds);
      case FrameType.LeaseRevoke:
        this.leasesRevoked += 1;
        return;
      case FrameType.Expire:
        this.leasesExpired += write.body.leases.length;
    }
  }

  #countOperations(txn: TxnRequest, { succeeded, results }: TxnResult): void {
    const operations = succeeded ? txn.success : txn.failure;
    for (const [slot, response] of results.entries()) {
      const operation = operations[slot]!;
      if (operation.kind === OpKind.Put) this.#countPut(operation.request);
      else if (operation.kind === OpKind.DeleteRange) this.deletions += 1;
      else if (operation.kind === OpKind.Range) this.ranges += 1;
      else if (response.kind === OpKind.Txn)
        this.#countOperations(operation.request, response.result);
    }
  }

  #countPut({ key, value }: PutRequest): void {
    this.puts += 1;
    this.putBytes += key.length + value.length;
  }
}
