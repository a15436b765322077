/** Short human-readable summaries of log entries. */

import { OpKind } from '../../../include/kvstore.ts';
import { type Entry, EntryType } from '../../../include/node.ts';
import {
  type Command,
  FrameType,
  type InternalCommand,
  OBSERVED_TEXT_MAX,
} from '../../../include/rpc.ts';
import { decodeConfiguration } from '../../base/configuration.ts';
import { decodeCommand } from '../../rpc/codecs/command.ts';
import { unwrapCommand } from './unwrap-command.ts';

/** Summaries of commands that have no key. */
const TEXTS: Readonly<Record<number, string>> = {
  [FrameType.Compact]: '(compaction)',
  [FrameType.LeaseGrant]: '(lease)',
  [FrameType.LeaseRevoke]: '(lease ends)',
  [FrameType.LeaseCheckpoint]: '(lease)',
  [FrameType.Expire]: '(lease ends)',
  [FrameType.SessionOpen]: '(session)',
  [FrameType.SessionEnd]: '(session ends)',
  [FrameType.Auth]: '(users)',
  [FrameType.AlarmSet]: '(alarm)',
  [FrameType.QuotaChange]: '(quota)',
  [FrameType.QuotaActivate]: '(quota)',
  [FrameType.ClusterVersion]: '(version)',
  [FrameType.Downgrade]: '(version)',
  [FrameType.HashCheck]: '(check)',
  [FrameType.V2Expire]: '(v2 ends)',
};

/** Returns the first key that an entry writes, truncated, or else its kind in parentheses. */
export function summarizeEntry({ type, data }: Entry): string {
  if (type === EntryType.Empty) return data.length === 0 ? '(leader)' : '(time)';
  if (type === EntryType.Configuration) return membersText(data);
  return writeText(unwrapCommand(decodeCommand(data)));
}

/** Marks a joint configuration, which needs both majorities, differently from a simple one. */
function membersText(data: Buffer): string {
  const { outgoing = [] } = decodeConfiguration(data) ?? {};
  return outgoing.length > 0 ? '(joint)' : '(members)';
}

function writeText(write: Command | InternalCommand): string {
  switch (write.type) {
    case FrameType.Put:
      return keyText(write.body.key);
    case FrameType.DeleteRange:
      return `(deleted) ${keyText(write.body.key)}`;
    case FrameType.V2Write:
      return write.body.path.slice(0, OBSERVED_TEXT_MAX);
    case FrameType.Txn: {
      const { success, failure } = write.body;
      const first = [...success, ...failure].find(({ kind }) => kind === OpKind.Put);
      return first?.kind === OpKind.Put ? keyText(first.request.key) : '(transaction)';
    }
    default:
      return TEXTS[write.type] ?? '(other)';
  }
}

function keyText(key: Buffer): string {
  return key.toString('utf8', 0, OBSERVED_TEXT_MAX);
}
