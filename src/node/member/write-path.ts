/** The part of a member that takes a write from its admission into the Raft log. */

import { PIPELINE_WORK_MAX, REQUEST_WORK } from '../../../include/fairness.ts';
import { FLUSH_BUDGET_BYTES_MIN } from '../../../include/kvstore.ts';
import { MEMORY_LOW_BATCH_BYTES } from '../../../include/memory.ts';
import {
  type Command,
  type ErrorCode,
  KvorumError,
  type OnceCommand,
} from '../../../include/rpc.ts';
import { heldWritesBytesMax } from '../../base/memory.ts';
import { FlushInterval } from '../apply/flush-interval.ts';
import { FlushPacer } from '../apply/flush-pacer.ts';
import { V2Clock } from '../leases/v2-clock.ts';
import { Versions } from '../peers/versions.ts';
import { completeWrite } from '../propose/complete-write.ts';
import { Proposals } from '../propose/proposals.ts';
import { ProposedSequences } from '../propose/proposed-sequences.ts';
import { Proposer } from '../propose/proposer.ts';
import { WriteQueue } from '../propose/write-queue.ts';
import { lastIndex } from '../raft/raft.ts';
import type { MemberLoop } from './options.ts';

/** Estimated bytes that a write adds to the store beyond its own size: two records' headers. */
const WRITE_BYTES = 128;

/** Returns the error that the member's health or memory rejects a write with, or 0. */
export type CheckWrite = (
  command: Command | OnceCommand,
  sizeBytes: number,
) => ErrorCode | KvorumError | 0;

/** The queue of writes, the proposer, and the writes that wait to be applied. */
export type WritePath = {
  readonly queue: WriteQueue;
  readonly proposer: Proposer;
  readonly proposals: Proposals;
  readonly sequences: ProposedSequences;
  readonly versions: Versions;
  /** Holds writes back while the store's flushes fall behind. */
  readonly flushPacer: FlushPacer;
  readonly flushInterval: FlushInterval;
  readonly v2Clock: V2Clock;
};

/** Creates a member's write path. */
export function createWritePath(
  { options, schedulePump, redirect }: MemberLoop,
  check: CheckWrite,
): WritePath {
  const { raft, store, clock, transport, metrics, protocolVersion } = options;
  const { space, pressure, flushBudgetBytesMin, onFatal } = options;
  const proposals = new Proposals();
  const proposer = new Proposer({
    raft,
    clock,
    metrics,
    proposals,
    redirect,
    schedulePump,
    admits: (command) => versions.admits(command),
    isAuthEnabled: () => store.auth.status().isEnabled,
    isSkipPending: store.isSkipPending,
  });
  const versions: Versions = new Versions({
    raft,
    store,
    clock,
    transport,
    protocolVersion,
    propose: (command) => proposer.propose(command),
  });
  const flushInterval = new FlushInterval(
    { store, space, logKept: options.logKept, quotaBytes: options.maintenance.quotaBytes },
    flushBudgetBytesMin ?? FLUSH_BUDGET_BYTES_MIN,
  );
  const flushPacer = new FlushPacer({
    store,
    clock,
    interval: flushInterval,
    pressure,
    metrics,
    flushBudgetBytesMin,
    onFlushed: () => options.directory.noteSynced(options.wal.syncedIndex),
    schedulePump,
    onFatal,
  });
  const v2Clock = new V2Clock({ raft, store, clock });
  const leader = { v2Clock, store, options };
  const sequences = new ProposedSequences(store);
  const queue = new WriteQueue({
    clock,
    bytesMax: heldWritesBytesMax(options.limits),
    admit: (isHeld) =>
      raft.uncommittedBytes + proposals.count * REQUEST_WORK <
        (pressure.isHigh ? MEMORY_LOW_BATCH_BYTES : PIPELINE_WORK_MAX) &&
      flushPacer.admit(raft.uncommittedBytes + proposals.count * WRITE_BYTES, isHeld),
    // These checks come after the wait, during which their outcome may change.
    propose: (responder, id, data, command) => {
      const write =
        check(command, data.length) ||
        sequences.check(command) ||
        completeWrite(leader, { data, command });
      if (typeof write === 'number') responder.reject(id, write, undefined);
      else if (write instanceof KvorumError) responder.reject(id, write.code, write.message);
      else if (proposer.proposeFor(responder, id, write.data, write.command)) {
        sequences.record(command, lastIndex(raft));
      }
    },
  });
  return { queue, proposer, proposals, sequences, versions, flushPacer, flushInterval, v2Clock };
}
