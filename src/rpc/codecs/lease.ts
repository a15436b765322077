/** The messages of leases, and the entries that the leader proposes about leases and sessions. */

import type { LeaseList } from '../../../include/kvstore.ts';
import * as f from './fields.ts';

/** A requested TTL. A negative one is sent as 0; both mean the minimum. */
export function requestedTtl(note: string): f.Field<number> {
  return f.convert(
    f.u64('seconds', note),
    (seconds) => seconds,
    (seconds) => Math.max(seconds, 0),
  );
}

const ID = f.lease('lease');

export const LEASE_ID = f.record({ id: ID });

export const LEASE_GRANT = f.record({
  id: f.lease('lease', 'The requested id; 0 lets the leader choose'),
  ttlSeconds: requestedTtl("The TTL; raised to the node's minimum"),
});

export const LEASE_GRANT_REPLY = f.record({ id: ID, ttlSeconds: f.u64('seconds', 'The TTL') });

export const LEASE_KEEP_ALIVE_REPLY = f.record({
  id: ID,
  ttlSeconds: f.u64('seconds', 'The TTL; 0 if the lease no longer exists'),
});

export const LEASE_TIME_TO_LIVE = f.record({
  id: ID,
  keys: f.flag('keys', 'Return the attached keys'),
});

export const LEASE_TIMES = f.record({
  id: ID,
  ttlSeconds: f.i64('seconds left', 'Whole seconds; -1 if the lease does not exist'),
  grantedTtlSeconds: f.u64('seconds granted', '0 if the lease does not exist'),
});

export const LEASE_TIME_TO_LIVE_REPLY = f.join(
  LEASE_TIMES,
  f.record({ keys: f.list('keys', f.sized('key'), 'None unless requested') }),
);

export const LEASE_LIST_END: f.Field<Pick<LeaseList, 'isPartial'>> = f.trailingFlags(
  ['isPartial'],
  'partial',
  'Present only if leases were left out',
);

export const LEASE_LIST_REPLY = f.join(
  f.record({ ids: f.list('leases', ID, 'In ascending order') }),
  LEASE_LIST_END,
);

export const EXPIRE = f.record({
  leases: f.list(
    'leases',
    f.record({ id: ID, grantIndex: f.u64('grant index', 'The entry that granted it') }),
  ),
  sessions: f.list(
    'sessions',
    f.record({
      session: f.u64('session'),
      lastIndex: f.u64('last index', 'The last entry that used it'),
    }),
  ),
});

export const LEASE_CHECKPOINT = f.record({
  checkpoints: f.list('checkpoints', f.record({ id: ID, remainingSeconds: f.u64('seconds left') })),
});
