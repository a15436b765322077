/** Words the warning about a nearly full store, for the log, errors, `status` and the web UI. */

import type { Explanation } from '../../include/node.ts';
import type { RoomWarning } from '../../include/room.ts';
import { formatByteSize } from '../base/byte-size.ts';

/** The share of history from which a compaction alone is the advice. */
const HISTORY_SHARE_MIN = 0.1;

const COMPACT = '`kvorum compaction --older-than 10m`';

/** The units of a rough duration, each with its seconds. */
const UNITS = [
  ['days', 86_400],
  ['hours', 3_600],
  ['minutes', 60],
] as const;

/** Returns how full a store is, with what, for how long, and what helps. */
export function explainRoom(room: RoomWarning): Explanation {
  const { usedBytes, quotaBytes, limitBytes, historyBytes } = room;
  const [used, limit] = [usedBytes, limitBytes].map(formatByteSize);
  const isDisk = limitBytes < quotaBytes;
  const historyShare = historyBytes / Math.max(1, usedBytes);
  const enlarge = isDisk ? 'free or add disk space' : 'raise --quota-bytes';
  const size =
    isDisk && usedBytes > limitBytes
      ? `${used}, its disk has no room for more`
      : `${used} of the ${limit} that its ${isDisk ? 'disk' : 'quota'} allows`;
  const history = `about ${Math.round(100 * historyShare)}% of it is history`;
  return {
    reason: `the store uses ${size}, and ${history}${describeOutlook(room)}`,
    remedy:
      historyShare >= HISTORY_SHARE_MIN && usedBytes - historyBytes <= limitBytes
        ? `run ${COMPACT}, or let --when-full=compact discard the oldest history`
        : `${enlarge}, or delete keys (see \`kvorum usage\`) and later run ${COMPACT}`,
  };
}

function describeOutlook({ usedBytes, limitBytes, leftSeconds }: RoomWarning): string {
  if (usedBytes >= limitBytes) return '';
  if (leftSeconds === undefined) return '; it is not growing now';
  const [unit, seconds] = UNITS.find(([, each]) => leftSeconds >= 2 * each) ?? ['seconds', 1];
  const count = Math.max(2, Math.round(leftSeconds / seconds));
  return `; at this rate it is full in about ${count} ${unit}`;
}
