/** Proposes commands to the Raft log: client writes and the member's internal commands. */

import { AlarmAction, CLUSTER, type Principal } from '../../../include/kvstore.ts';
import { EntryType, ProposeResult, Role } from '../../../include/node.ts';
import {
  type AsCommand,
  type Command,
  ErrorCode,
  FrameType,
  type LoggedCommand,
  type OnceCommand,
} from '../../../include/rpc.ts';
import { isMember } from '../../model/configuration.ts';
import { encodeCommand, isWriteType } from '../../rpc/codecs/command.ts';
import { wrapInEnvelope } from '../../rpc/codecs/login.ts';
import type { NodeMetrics } from '../metrics/node-metrics.ts';
import * as core from '../raft/raft.ts';
import type { Responder } from '../respond/responder.ts';
import { unwrapCommand } from '../state-machine/unwrap-command.ts';
import type { Proposal, Proposals } from './proposals.ts';
import { Stamper, type StamperOptions } from './stamper.ts';

/** What a Proposer needs from its member. */
export type ProposerOptions = StamperOptions & {
  readonly proposals: Proposals;
  readonly metrics: NodeMetrics;
  /** Returns whether all members support a command. */
  readonly admits: (command: LoggedCommand) => boolean;
  /** Redirects a client to the leader. */
  readonly redirect: (responder: Responder, id: number) => void;
  /** Returns whether entries must record their principal, because authentication is enabled. */
  readonly isAuthEnabled: () => boolean;
  /** Schedules a pass of the member loop. */
  readonly schedulePump: () => void;
};

/** The error for each result of a proposal. */
const REJECTIONS = {
  [ProposeResult.Accepted]: 0,
  [ProposeResult.NotLeader]: ErrorCode.NotLeader,
  [ProposeResult.Transferring]: ErrorCode.NoLeader,
  [ProposeResult.Full]: ErrorCode.TooManyRequests,
} as const;

/** Proposes commands for one member. Succeeds only while it is the leader. */
export class Proposer {
  readonly #options: ProposerOptions;
  readonly #stamper: Stamper;

  constructor(options: ProposerOptions) {
    this.#options = options;
    this.#stamper = new Stamper(options);
  }

  /** Records in the log if the leader's clock has jumped. Call it periodically. */
  tick(): void {
    this.#stamper.recordClockJump();
  }

  /** Proposes an internal command that no client waits for. Returns whether it was accepted. */
  propose(own: LoggedCommand): boolean {
    const command = this.#withPrincipal(own, CLUSTER) ?? own;
    if (this.#check(command) !== 0) return false;
    return this.#propose(encodeCommand(command), command) === ProposeResult.Accepted;
  }

  /**
   * Proposes a command for a client that waits for it to be applied. If the command is not
   * accepted, rejects or redirects the request and returns false.
   *
   * @param data the encoding of `command` as entry data; the log takes ownership of it
   */
  proposeFor(responder: Responder, id: number, data: Buffer, command: LoggedCommand): boolean {
    const wrapped = this.#withPrincipal(command, responder.principal);
    if (wrapped !== undefined)
      return this.#proposeFor(responder, id, wrapInEnvelope(wrapped.principal, data), wrapped);
    return this.#proposeFor(responder, id, data, command);
  }

  /** Wraps a client-type write with its principal. Returns undefined if none is to be recorded. */
  #withPrincipal(command: LoggedCommand, principal: Principal): AsCommand | undefined {
    if (principal === undefined || !this.#options.isAuthEnabled()) return undefined;
    return isClientWrite(command) ? { type: FrameType.As, principal, command } : undefined;
  }

  #proposeFor(responder: Responder, id: number, data: Buffer, command: LoggedCommand): boolean {
    const { raft, proposals, clock, redirect } = this.#options;
    const errorCode = this.#check(command) || REJECTIONS[this.#propose(data, command)];
    if (errorCode === 0) {
      const index = core.lastIndex(raft);
      const proposal = {
        index,
        term: raft.term,
        responder,
        id,
        command,
        receivedMs: clock.nowMs(),
      };
      proposals.add(proposal, this.#failOverwritten);
      responder.onProposed?.(id, command);
    } else if (errorCode === ErrorCode.NotLeader) redirect(responder, id);
    else responder.reject(id, errorCode, undefined);
    return errorCode === 0;
  }

  readonly #failOverwritten = ({ responder, id }: Proposal): void => {
    this.#options.metrics.proposalsFailed += 1;
    responder.reject(id, ErrorCode.LeaderChanged, undefined);
  };

  /** Returns the error for a command that the leader must keep out of the log, or 0. */
  #check(command: LoggedCommand): ErrorCode | 0 {
    const { raft, admits } = this.#options;
    if (raft.role !== Role.Leader || command.type === FrameType.ClusterVersion) return 0;
    if (!admits(command)) return ErrorCode.ClusterTooOld;
    const write = unwrapCommand(command);
    if (write.type !== FrameType.AlarmSet || write.body.action !== AlarmAction.Raise) return 0;
    // Apply cannot check this: a member that joined and replays the whole log could not tell.
    return isMember(raft.configuration, write.body.nodeId) ? 0 : ErrorCode.MemberNotFound;
  }

  #propose(data: Buffer, command: LoggedCommand): ProposeResult {
    const stamped = this.#stamper.stampBefore(command);
    if (stamped !== ProposeResult.Accepted) return stamped;
    const result = core.propose(this.#options.raft, EntryType.Command, data);
    if (result === ProposeResult.Accepted) this.#options.schedulePump();
    return result;
  }
}

/** Returns whether a command is a client-type write, which is authorized at apply time. */
function isClientWrite(command: LoggedCommand): command is Command | OnceCommand {
  return command.type !== FrameType.As && isWriteType(command.type);
}
