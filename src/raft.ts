/**
 * The standalone Raft core (`import … from 'kvorum/raft'`). Its types are in include/raft.ts and
 * its functions in node/raft/raft.ts. docs/develop/embedding.md shows how to use it.
 *
 * Safety requires the caller to:
 * - Keep the order that Ready documents: send `messagesAfterSync` and call `persisted` only after
 *   the sync, and serve a read only once its index is applied.
 * - Restart a member with everything that it has synced, and deliver no corrupt message.
 * - Call `peerLost` when a connection breaks, before any message from the next one. Otherwise a
 *   follower that returns with a rolled-back disk could confirm a deposed leader's reads.
 * - If a disk can be replaced, use incarnations: call `setDirectoryClaim` before the first message
 *   from a directory, and deliver no later message from the previous one.
 * - With read leases, call `setTime` with a monotonic clock before each input, and keep a restarted
 *   member from voting until its earlier promises have expired.
 *
 * Rounds of reads overlap only if the caller passes the time to `setTime`.
 *
 * Messages cross this boundary in their packed layout (model/raft-message.ts), which programs
 * serialize field by field. `step` and `ready` below shadow the core's functions to convert them.
 */

import type { CoreReady } from '../include/node.ts';
import type { Message, RaftOptions, Ready } from '../include/raft.ts';
import { assert } from './base/assert.ts';
import { packMessage, unpackMessage } from './model/raft-message.ts';
import * as core from './node/raft/raft.ts';

export * from '../include/raft.ts';
export * from './node/raft/raft.ts';

const OPTION_NAMES: Readonly<Record<keyof RaftOptions, true>> = {
  id: true,
  snapshot: true,
  hardState: true,
  entries: true,
  applied: true,
  heartbeatTicks: true,
  electionTicks: true,
  lostLeaderStaggerTicks: true,
  appendBytesMax: true,
  inflightMessagesMax: true,
  inflightBytesMax: true,
  uncommittedBytesMax: true,
  checksum: true,
  claim: true,
  readLease: true,
  randomBelow: true,
};

/** Creates a member from its stored state, as a follower. Throws for an unknown option. */
export function createRaft(options: RaftOptions): core.Raft {
  for (const [name, value] of Object.entries(options)) {
    const isKnown = value === undefined || Object.hasOwn(OPTION_NAMES, name);
    assert(isKnown, 'each option of createRaft is a field of RaftOptions', name);
  }
  return core.createRaft(options);
}

/**
 * Processes one message from another member.
 *
 * @param message borrowed; its entries are retained without being copied
 */
export function step(raft: core.Raft, message: Message): void {
  core.step(raft, unpackMessage(message));
}

/** Returns all pending work. The Ready type documents the order in which to do it. */
export function ready(raft: core.Raft): Ready {
  const output = core.ready(raft);
  if (hasNoMessages(output)) return output;
  // Only a server lets the core announce its syncs, so every message has a public type.
  return {
    ...output,
    messages: output.messages.map(packMessage) as Message[],
    messagesAfterSync: output.messagesAfterSync.map(packMessage) as Message[],
  };
}

function hasNoMessages(output: CoreReady): output is Ready<never> {
  return output.messages.length === 0 && output.messagesAfterSync.length === 0;
}

/** The protocol version that introduced incarnations. */
export const INCARNATIONS_VERSION: number = 6;

/** The protocol version from which member records and membership changes may carry URLs. */
export const MEMBER_URLS_VERSION: number = 6;
