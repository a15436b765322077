/** Explains a step of a scene: the script's command, what it changed and what was sent. */

import { CoreMessageType, MessageType } from '../../../include/node.ts';
import type { RaftMemberView } from '../../../include/raft-view.ts';
import { idsOf } from '../interaction/args.ts';
import type { Envelope } from '../interaction/cluster.ts';
import { parseCommand } from '../interaction/script.ts';
import { viewMessage } from './views.ts';

const conjunction = new Intl.ListFormat('en-GB');

const namesOf = (ids: readonly number[]): string =>
  conjunction.format(ids.map((id) => `node-${id}`));

/** Names the members in a command's argument, such as `3,4`. */
const named = (word: string | undefined): string => namesOf(idsOf(word));

const SUMMARY = 'Compare the terms and the logs of the members.';

/** The sentence for each command, from its positional arguments. */
const COMMAND_CAPTIONS: Readonly<Record<string, (...words: string[]) => string>> = {
  nodes: (ids) => `The cluster starts with ${named(ids)}.`,
  disk: (id) => `${named(id)} starts with a prepared log.`,
  tick: (...ids) => `Time passes for ${named(ids.join())}.`,
  elect: (id) => `${named(id)} runs for election.`,
  timeout: (id) => `The election timer of ${named(id)} expires.`,
  ready: (id) => `${named(id)} acts on what has happened to it.`,
  sync: (id) => `${named(id)} syncs its writes to disk.`,
  deliver: (...links) => `${links.length === 0 ? 'Messages' : 'Some messages'} arrive.`,
  drop: () => 'The network loses messages.',
  wire: () => 'Messages are still in flight.',
  settle: () => 'The members exchange messages until none is left.',
  hold: (id) => `The disk of ${named(id)} stalls.`,
  release: (id) => `The disk of ${named(id)} resumes.`,
  cut: (first, ...rest) =>
    first.includes('-')
      ? 'The network is partitioned along the broken links.'
      : `The network isolates ${named([first, ...rest].join())}.`,
  heal: () => 'The network heals.',
  crash: (id) => `${named(id)} crashes, and loses the writes that it has not synced.`,
  start: (id) => `${named(id)} restarts from its disk.`,
  propose: (id, ...texts) =>
    `A client asks ${named(id)} to write ${conjunction.format(texts.map((text) => `"${text}"`))}.`,
  await: (id, peer) => `${named(id)} learns that a client of ${named(peer)} waits for that write.`,
  read: (id, ...reads) =>
    `${named(id)} receives ${reads.length === 1 ? 'a read' : `${reads.length} reads`}.`,
  transfer: (id, to) => `${named(id)} is asked to transfer leadership to ${named(to)}.`,
  compact: (id, index) => `${named(id)} compacts its log up to index ${index}.`,
  trim: (id) => `${named(id)} compacts its log to its size limit.`,
  lost: (id, peer) => `${named(id)} notices that its connection to ${named(peer)} is broken.`,
  soon: (id) => `${named(id)} learns that it can reach a majority.`,
  change: (id, voters) => `${named(id)} is asked to change the voters to ${named(voters)}.`,
  join: (id) => `${named(id)} starts with an empty disk, and is not a member yet.`,
  unreachable: (id, peer) => `${named(id)} learns that messages to ${named(peer)} were dropped.`,
  'send-snapshot': (id, to) => `${named(id)} starts a snapshot transfer to ${named(to)}.`,
  'snapshot-lost': (id, to) => `${named(id)} learns that its snapshot for ${named(to)} was lost.`,
  step: (id, type) =>
    `${named(id)} receives ${MESSAGES[CoreMessageType[type as keyof typeof CoreMessageType]]}.`,
  progress: (id) => `The trace shows what ${named(id)} knows about each follower's log.`,
  status: () => SUMMARY,
  logs: () => SUMMARY,
};

const MESSAGES: Readonly<Record<CoreMessageType, string>> = {
  [MessageType.PreVote]: 'a pre-vote request',
  [MessageType.PreVoteReply]: 'a pre-vote',
  [MessageType.Vote]: 'a vote request',
  [MessageType.VoteReply]: 'a vote',
  [MessageType.Append]: 'an append request',
  [MessageType.AppendReply]: 'an acknowledgement',
  [MessageType.Heartbeat]: 'a heartbeat',
  [MessageType.HeartbeatReply]: 'a heartbeat response',
  [MessageType.ReadIndex]: 'a read index request',
  [MessageType.ReadIndexReply]: 'a read index',
  [MessageType.TimeoutNow]: 'an order to campaign',
  [MessageType.Snapshot]: 'a snapshot',
  [CoreMessageType.Synced]: 'the announcement of a sync',
};

/**
 * Returns the caption of one step.
 *
 * @param before the members at the previous step
 * @param sent the messages that entered the network in this step
 */
export function captionOf(
  command: string,
  before: readonly RaftMemberView[],
  after: readonly RaftMemberView[],
  sent: readonly Envelope[],
): string {
  const { name, args } = parseCommand(command);
  const changes = after.flatMap((member) => {
    const earlier = before.find(({ id }) => id === member.id);
    return earlier === undefined ? [] : changesOf(earlier, member);
  });
  const deeds = Map.groupBy([...changes, ...sendingsOf(sent)], ([, deed]) => deed);
  const sentences = [...deeds].map(
    ([deed, doers]) => `${namesOf(doers.map(([id]) => id))} ${deed}.`,
  );
  return [COMMAND_CAPTIONS[name]!(...args.positional), ...sentences].join(' ');
}

/** A member and what it did. The past tense fits one member as well as several. */
type Deed = readonly [id: number, deed: string];

function changesOf(earlier: RaftMemberView, { id, role, term, commitIndex }: RaftMemberView) {
  const deeds: Deed[] = [];
  if (role === 'unreachable' || earlier.role === 'unreachable') return deeds;
  if (role !== earlier.role) deeds.push([id, `became ${role} in term ${term}`]);
  if (commitIndex > earlier.commitIndex) deeds.push([id, `committed up to index ${commitIndex}`]);
  return deeds;
}

function sendingsOf(sent: readonly Envelope[]): Deed[] {
  const messages = sent.map(({ message }) => ({
    ...message,
    text: viewMessage(message).isRefusal ? 'a rejection' : MESSAGES[message.type],
  }));
  return [...Map.groupBy(messages, ({ from, text }) => `${from} ${text}`).values()].map((group) => {
    const { from, text } = group[0]!;
    return [from, `sent ${text} to ${namesOf([...new Set(group.map(({ to }) => to))])}`];
  });
}
