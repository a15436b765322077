/**
 * A fault in which a non-member sends messages that would do harm if they came from a member. They
 * are forged from the target's own state, so only the sender gives them away.
 *
 * A node that is joining, or has not heard from a leader for an election timeout, listens to
 * unknown peers because they may be new members (src/node/raft/message-filter.ts). The fault
 * delivers no forged messages directly to such a node, since that would prove nothing.
 */

import {
  type CoreMessage,
  CoreMessageType,
  EntryType,
  MessageType,
  NO_ENTRIES,
  type PackedMessage,
  TERM_USABLE_MAX,
} from '../../../include/node.ts';
import { ConnectionRole, ERRORS, FrameType, PROTOCOL_VERSION } from '../../../include/rpc.ts';
import type { Random } from '../../base/random.ts';
import { unpackMessage } from '../../model/raft-message.ts';
import { lastIndexOf, lastTermOf } from '../../node/raft/log.ts';
import type { Raft } from '../../node/raft/raft.ts';
import { decodeError, writeHello } from '../../rpc/codecs/connection.ts';
import { writeIntroduction } from '../../rpc/codecs/introduction.ts';
import { writeMessage } from '../../rpc/codecs/raft.ts';
import { FrameReader } from '../../rpc/frames/reader.ts';
import type { SimNode } from '../cluster/sim-node.ts';
import { EventKind } from '../world/host.ts';
import type { FaultTargets } from './fault-targets.ts';
import { bytesOf } from './frames.ts';

/** The non-member's id. No simulated cluster has this many members. */
const NON_MEMBER_ID = 1_000;

/** A put of the key `forged`, encoded as a log entry. */
const FORGED = Buffer.concat([
  Buffer.from([FrameType.Put, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 6]),
  Buffer.from('forgedx'),
]);

/** Delivers forged messages from a non-member to a node, then tries to impersonate a member. */
export function injectNonMember(
  targets: FaultTargets,
  node: SimNode,
  random: Random,
): string | undefined {
  const { process, options } = node;
  if (process === undefined || node.node === undefined) return undefined;
  const { member } = node.node;
  const termOffset = [0, 1, 1_000, TERM_USABLE_MAX][random.below(4)] ?? 0;
  targets.world.after(process, 0, EventKind.Arrival, () => {
    const { raft } = member;
    const acceptsUnknownPeers =
      raft.silentTicks >= raft.settings.electionTicks || raft.progress.size === 0;
    if (acceptsUnknownPeers) return;
    for (const message of forgeMessages(raft, Math.min(raft.term + termOffset, TERM_USABLE_MAX))) {
      member.receive(message);
    }
  });
  impersonateMember(targets, node, random);
  return `at ${options.host.name}, ${termOffset} terms on`;
}

/** Returns messages that would do harm if a member sent them. */
export function forgeMessages(raft: Raft, term: number): CoreMessage[] {
  const index = lastIndexOf(raft.log);
  const logTerm = lastTermOf(raft.log);
  const entry = { index: index + 1, term, type: EntryType.Command, data: FORGED };
  const candidacy = { index: index + 1, logTerm: term };
  const replies = [
    MessageType.PreVoteReply,
    MessageType.VoteReply,
    MessageType.AppendReply,
    MessageType.HeartbeatReply,
    MessageType.ReadIndexReply,
  ];
  const fields: readonly (Pick<PackedMessage, 'type'> & Partial<PackedMessage>)[] = [
    ...replies.flatMap((type) => [
      { type, reject: true },
      { type, index, context: raft.reads.sequence },
    ]),
    { type: MessageType.PreVote, ...candidacy },
    { type: MessageType.Vote, ...candidacy, context: 1 },
    { type: MessageType.Append, index, logTerm, commit: index + 1, entries: [entry] },
    { type: MessageType.Heartbeat, commit: index },
    { type: MessageType.TimeoutNow },
    { type: CoreMessageType.Synced, index: index + 1 },
    { type: MessageType.ReadIndex },
  ];
  const empty = { index: 0, logTerm: 0, commit: 0, context: 0, reject: false, hint: 0 };
  const ends = { from: NON_MEMBER_ID, to: raft.id, term, entries: NO_ENTRIES };
  return fields.map((some) => unpackMessage({ ...empty, ...ends, ...some }));
}

/**
 * Opens two peer connections. The first claims a member's id and sends nothing else. The second
 * uses the non-member's id and sends an append that names the member as its sender.
 */
function impersonateMember(targets: FaultTargets, node: SimNode, random: Random): void {
  const { world, network, clients } = targets;
  const process = clients()[random.below(clients().length)]?.process;
  const to = node.id;
  const { raft, cluster } = node.node?.member ?? {};
  const from = raft?.others[random.below(raft.others.length)]?.id;
  if (process === undefined || raft === undefined || from === undefined) return;
  const { clusterId } = node.options.cluster;
  for (const nodeId of [from, NON_MEMBER_ID]) {
    const wire = network.dialerFor(process)('', node.options.port);
    const reader = new FrameReader(0xffff_ffff, (type, _flags, _id, buffer, start, end) => {
      if (type !== FrameType.Error) return;
      const facts = ERRORS.get(decodeError(buffer, start, end).code);
      world.counters.count(`non-member refused: ${facts?.name}`);
    });
    wire.on('error', () => {});
    wire.on('data', (chunk: Buffer) => reader.read(chunk));
    const hello = { version: PROTOCOL_VERSION, role: ConnectionRole.Peer, targetId: to };
    wire.write(bytesOf((w) => writeHello(w, { ...hello, clusterId, nodeId })));
    if (nodeId === from) continue;
    const introduction = cluster!.incarnationGuard.introduce(nodeId);
    wire.write(bytesOf((w) => writeIntroduction(w, { ...introduction, recorded: 0 })));
    const append = forgeMessages(raft, raft.term).find(({ type }) => type === MessageType.Append);
    if (append !== undefined) wire.write(bytesOf((w) => writeMessage(w, { ...append, from })));
  }
}
