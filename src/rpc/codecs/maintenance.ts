/** Maintenance messages: compaction, alarms, hashes, versions, revision times and logging. */

import { PROFILE_MS_MAX } from '../../../include/debug.ts';
import {
  AlarmAction,
  AlarmKind,
  type AlarmReport,
  DowngradeAction,
  type ReportedAlarm,
  STALLED,
  TIMES_REVISIONS_MAX,
} from '../../../include/kvstore.ts';
import { LOG_LEVELS } from '../../../include/log.ts';
import { listAlarms, reportAlarms } from '../../model/alarms.ts';
import * as f from './fields.ts';

export const COMPACT = f.record({
  physical: f.flag('physical', 'Reply after removing the data that no hold needs'),
  revision: f.i64('revision', 'Older revisions become unreadable'),
});

export const DEFRAGMENT_REPLY = f.record({
  beforeBytes: f.u64('size before', "The store's size in bytes"),
  afterBytes: f.u64('size after'),
});

/** Only replicated alarms can be raised or disarmed. */
export const ALARM_SET = f.join(
  f.record({
    action: f.oneOf('action', [AlarmAction.Raise, AlarmAction.Disarm], '1 raise, 2 disarm'),
    nodeId: f.node('node id', 'An alarm can be raised only for a current member'),
    kind: f.oneOf('kind', [AlarmKind.NoSpace, AlarmKind.Corrupt], '1 NOSPACE, 2 CORRUPT'),
  }),
  f.trailingFlags(['isAutomatic'], 'origin', 'Absent for an operator. 1: the quota'),
);

const ALARM = f.record<ReportedAlarm>({
  nodeId: f.node('node id', 'The affected member'),
  kind: f.oneOf(
    'kind',
    [AlarmKind.NoSpace, AlarmKind.Corrupt, STALLED],
    '1 NOSPACE, 2 CORRUPT, 3 stalled',
  ),
});

export const ALARMS: f.Field<AlarmReport> = f.convert(
  f.list('alarms', ALARM),
  reportAlarms,
  listAlarms,
);

export const HASH_KV = f.record({
  revision: f.i64('revision', 'The newest revision to include; 0 for the current one'),
});

const HASH_REVISION = f.u64('hash revision', 'The newest revision included');
const HASH = {
  compactRevision: f.i64('compact revision', '-1 before the first compaction'),
  hash: f.u32('hash'),
};

export const HASH_KV_REPLY = f.record({ hashRevision: HASH_REVISION, ...HASH });

export const HASH_REPORT = f.record({
  index: f.u64('index', 'The index of the HASH_CHECK entry'),
  revision: HASH_REVISION,
  ...HASH,
});

export const CLUSTER_VERSION = f.record({ version: f.u16('version') });

export const DOWNGRADE = f.record({
  action: f.choice<DowngradeAction>(
    'action',
    DowngradeAction.Cancel,
    '0 validate, 1 enable, 2 cancel',
  ),
  version: f.u16('version', 'The target protocol version; 0 when cancelling'),
});

export const DOWNGRADE_REPLY = f.record({
  clusterVersion: f.u16('cluster version', 'Before the request'),
});

function perRevision(name: string, note: string): f.Field<readonly number[]> {
  return f.list(
    name,
    f.u64(name, note),
    `At most ${TIMES_REVISIONS_MAX}`,
    f.atMost(TIMES_REVISIONS_MAX),
  );
}

export const TIMES = f.record({
  atMs: f.u64('time', '0 if only the times of revisions are wanted'),
  revisions: perRevision('revisions', 'A revision whose time is wanted'),
});

export const TIMES_REPLY = f.record({
  revisionMin: f.u64('lowest revision', 'The lowest that may have been current at the time'),
  revisionMax: f.u64('highest revision', 'Equal to the lowest if the revision is certain'),
  oldestMs: f.u64('oldest time', 'The earliest time that is recorded; 0 for none'),
  timesMs: perRevision('times', 'The time of a requested revision; 0 if unknown'),
});

const LEVEL = f.indexIn('level', LOG_LEVELS);

export const LOG_LEVEL = f.record({ level: LEVEL });

const LOGGED_EVENT = f.record({
  atMs: f.u64('time', 'Unix time in milliseconds'),
  level: LEVEL,
  event: f.text('event', 'The event name'),
  fields: f.text('fields', 'A JSON object'),
});

export const LOG_TAIL_REPLY = f.record({
  nowMs: f.u64('now', "The node's Unix time in milliseconds"),
  level: LEVEL,
  events: f.list('events', LOGGED_EVENT, 'Oldest first'),
});

export const DEBUG = f.record({
  profileMs: f.checked(
    f.u32('duration', `Of the CPU profiles in milliseconds, at most ${PROFILE_MS_MAX}; 0 for none`),
    f.atMost(PROFILE_MS_MAX),
  ),
});

const THREAD_PROFILE = f.record({
  thread: f.text('thread', 'Its name'),
  profile: f.sized('profile', 'JSON for Chrome DevTools; empty if the thread did not respond'),
});

export const DEBUG_REPLY = f.record({
  runtime: f.sized('runtime', "A JSON object: versions and the machine's resources"),
  settings: f.sized('settings', 'A JSON object, without secrets'),
  profiles: f.list('profiles', THREAD_PROFILE),
});
