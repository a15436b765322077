/**
 * Checks that no snapshot goes to a member that the leader's log or WAL could have served.
 *
 * A leader decides by the member's last reply in its term. If that was a rejection, the member's
 * log counts as it was when it sent the rejection, because the leader cannot know what has arrived
 * there since. That is no excuse if the member has already acknowledged the entry.
 */

import { MessageType } from '../../../include/raft.ts';
import type { CoreMessage } from '../../../include/raft-message.ts';
import { knownTermAt, type Log, termAt } from '../../node/raft/log.ts';
import type { Raft } from '../../node/raft/raft.ts';
import { formatMessage } from '../interaction/format.ts';
import { must } from '../world/violation.ts';

/** What a member knows of rejected Appends. */
export type Rejections = {
  /** Its own log when it sent each rejection, by the rejection's text. */
  readonly logs: Map<string, Log>;
  /** The text of the last AppendReply, by its sender and term. */
  readonly replies: Map<string, string>;
};

/** Records what a message that the member has just handled shows about rejections. */
export function recordRejections(rejections: Rejections, raft: Raft, message: CoreMessage): void {
  const { log, outbox } = raft;
  if (message.type === MessageType.AppendReply) {
    rejections.replies.set(`${message.from}/${message.term}`, formatMessage(message));
  } else if (message.type === MessageType.Append) {
    for (const reply of [...outbox.messages, ...outbox.messagesAfterSync]) {
      if (!reply.reject || rejections.logs.has(formatMessage(reply))) continue;
      rejections.logs.set(formatMessage(reply), { ...log, entries: [...log.entries] });
    }
  }
}

/** A running member, as this check sees it. */
export type Party = { readonly raft: Raft; readonly rejections: Rejections };

/** Checks a leader's decision to send a snapshot to a member. */
export function checkSnapshotNeeded(leader: Party, member: Party): void {
  const { id, term, log, diskStartIndex, progress } = leader.raft;
  // A deposed leader cannot know what its successor has sent, and Appends repair no wrong entry.
  if (member.raft.term !== term || member.raft.isContradicted) return;
  // An Append from the WAL must follow an entry whose hash the leader has.
  const oldest = Math.min(log.startIndex, Math.max(diskStartIndex, log.firstSumIndex + 1));
  const isAcknowledged = (progress.get(member.raft.id)?.match ?? 0) >= oldest;
  const reply = leader.rejections.replies.get(`${member.raft.id}/${term}`) ?? '';
  const memberLog = (!isAcknowledged && member.rejections.logs.get(reply)) || member.raft.log;
  const hasIt =
    memberLog.commitIndex >= oldest || termAt(memberLog, oldest) === knownTermAt(log, oldest);
  must(
    !hasIt,
    'a snapshot goes only to a member that the log cannot serve',
    () => `${id} has all after entry ${oldest}, which ${member.raft.id} has`,
  );
}
