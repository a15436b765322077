/**
 * The leader's end of the connection on which another member forwards its clients' requests. It
 * exchanges the frames that tie those requests to Raft. leader-connection.ts is the other end.
 *
 *   FOLLOWING   in    the member's term, which confirms this leader for a read
 *   PROPOSED    out   the entry of a write, which the member may answer from its own apply
 *   COMMITTED   out   the index that the member must apply before it passes on a response
 */

import type { LogIndex, Term } from '../../../include/node.ts';
import { FrameType, type Hello, type LoggedCommand } from '../../../include/rpc.ts';
import { writeCommitted, writeProposed } from '../../rpc/codecs/connection.ts';
import type { Connection } from '../../rpc/connections/connection.ts';
import type { MemberLoop } from '../member/options.ts';
import { awaitLastEntry } from '../raft/follower-commit.ts';
import { commitIndex, lastIndex } from '../raft/raft.ts';
import { readIndexConfirmedBy } from '../raft/read-index.ts';
import { announceCommit } from '../raft/replicate.ts';
import { unwrapCommand } from '../state-machine/unwrap-command.ts';

/**
 * The writes that a follower may answer before the leader has applied them. The leader checks a
 * request against the users, sessions, alarms and limits in its own store, so a change of those is
 * acknowledged only once that store has it. A v2 result depends on its user (write-replies.ts).
 */
const ANSWERED_BY_FOLLOWER: ReadonlySet<number> = new Set([
  FrameType.Put,
  FrameType.DeleteRange,
  FrameType.Txn,
  FrameType.LeaseGrant,
  FrameType.LeaseRevoke,
]);

/** One member's connection to this one. */
export class FollowerConnection {
  /** The term in which the member followed this one when it sent its last request, or 0. */
  term: Term = 0;
  readonly #member: MemberLoop;
  readonly #connection: Connection;
  readonly #hello: Hello;
  #commitSent: LogIndex = 0;

  constructor(member: MemberLoop, connection: Connection, hello: Hello) {
    this.#member = member;
    this.#connection = connection;
    this.#hello = hello;
  }

  /** Returns the read index for the requests received so far, or undefined if they need a round. */
  confirmedIndex(): LogIndex | undefined {
    const { raft } = this.#member;
    return this.term === raft.term ? readIndexConfirmedBy(raft, this.#hello.nodeId) : undefined;
  }

  /** Names the last entry as that of request `id`, if the member can commit and answer it. */
  readonly onProposed = (id: number, command: LoggedCommand): void => {
    const { raft } = this.#member;
    if (!ANSWERED_BY_FOLLOWER.has(unwrapCommand(command).type)) return;
    if (!awaitLastEntry(raft, this.#hello.nodeId)) return;
    writeProposed(this.#connection.writer, id, lastIndex(raft), raft.term);
  };

  /** Tells the member which index to apply before it passes on the next responses. */
  sendCommit(): void {
    const { raft, schedulePump } = this.#member;
    const index = commitIndex(raft);
    if (index === this.#commitSent) return;
    this.#commitSent = index;
    writeCommitted(this.#connection.writer, index);
    announceCommit(raft, this.#hello.nodeId);
    schedulePump();
  }
}
