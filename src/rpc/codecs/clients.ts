/** Codecs for reports on clients, their control, and a gateway's notices (include/clients.ts). */

import {
  CLIENT_ACTIONS,
  CLIENT_PROTOCOLS,
  CLIENT_SELECTORS,
  type ClientNotice,
  NoticeKind,
} from '../../../include/clients.ts';
import { FrameType } from '../../../include/rpc.ts';
import * as f from './fields.ts';
import { decoderOf, writerOf } from './frame-codec.ts';

const NAME = { user: f.longText('user'), address: f.longText('address') };
const RANGE = {
  ...NAME,
  nodeId: f.node('member'),
  key: f.sized('key'),
  rangeEnd: f.sized('range end'),
};
const IS_LOCAL = f.flag('is local', 'Leave out the other members');
const PROTOCOL = f.indexIn('protocol', CLIENT_PROTOCOLS);
const MISSING = f.list(
  'missing members',
  f.record({ nodeId: f.node('member'), reason: f.longText('reason') }),
);

function rate(name: string): f.Field<number> {
  return f.convert<number, number>(
    f.u64(name, 'Per 10 seconds'),
    (wire) => wire / 10,
    (value) => Math.round(value * 10),
  );
}

const LOAD = f.record({
  prefix: f.sized('prefix'),
  ...NAME,
  writes: rate('writes'),
  reads: rate('reads'),
  bytes: rate('bytes'),
  events: rate('events'),
  rejected: rate('rejected'),
});

/** LOAD, without repeating its rows in the protocol page. */
const SAME_LOAD: typeof LOAD = { ...LOAD, rows: [['…', 'load', 'As for callers']] };

export const CLIENTS = f.record({
  parts: f.bits('parts', {
    load: 'load',
    connections: 'connections',
    watches: 'watches',
    slowRequests: 'slow requests',
    blocks: 'blocks',
  }),
  ...NAME,
  prefix: f.sized('prefix'),
  depth: f.u32('depth', 'Path segments by which keys are grouped'),
  limit: f.u32('limit', 'Rows per list'),
  isLocal: IS_LOCAL,
});

export const CLIENTS_REPLY = f.record({
  callers: f.list('callers', LOAD),
  prefixes: f.list('prefixes', SAME_LOAD),
  users: f.list('users', SAME_LOAD),
  addresses: f.list('addresses', SAME_LOAD),
  connections: f.list(
    'connections',
    f.record({
      connection: f.text('connection'),
      nodeId: f.node('member'),
      ...NAME,
      port: f.u16('port'),
      protocol: PROTOCOL,
      ageMs: f.u64('age', 'Milliseconds'),
      requests: f.u64('requests'),
      watches: f.u32('watches'),
      prefix: f.sized('prefix'),
    }),
  ),
  connectionCount: f.u32('connection count'),
  watches: f.list(
    'watches',
    f.record({ connection: f.text('connection'), ...RANGE, lag: f.u64('lag', 'Revisions') }),
  ),
  watchCount: f.u32('watch count'),
  slowRequests: f.list(
    'slow requests',
    f.record({
      type: f.text('type'),
      ...RANGE,
      tookMs: f.u64('duration', 'Milliseconds'),
      ageMs: f.u64('age', 'Milliseconds'),
      isTimedOut: f.flag('timed out'),
    }),
  ),
  blocks: f.list(
    'blocks',
    f.record({
      ...NAME,
      leftSeconds: f.u32('seconds left'),
      nodeIds: f.list('members', f.node('member')),
    }),
  ),
  missing: MISSING,
});

export const CLIENT_CONTROL = f.record({
  action: f.indexIn('action', CLIENT_ACTIONS),
  by: f.indexIn('selector', CLIENT_SELECTORS),
  name: f.longText('name', 'The user, address or connection'),
  seconds: f.u32('seconds', 'The duration of a block'),
  isLocal: IS_LOCAL,
});

export const CLIENT_CONTROL_REPLY = f.record({
  disconnected: f.u32('disconnected', 'Connections closed'),
  wasBlocked: f.flag('was blocked'),
  missing: MISSING,
});

const NOTICE = f.variant<ClientNotice, 'kind'>('kind', {
  [NoticeKind.Opened]: [
    'Opened',
    { address: f.text('address'), port: f.u16('port'), protocol: PROTOCOL },
  ],
  [NoticeKind.Closed]: ['Closed', {}],
  [NoticeKind.Paused]: ['Paused', { watchId: f.u32('watch id'), next: f.u64('next revision') }],
  [NoticeKind.Released]: ['Released', { watchId: f.u32('watch id') }],
  [NoticeKind.CachedReads]: [
    'Cached reads',
    { path: f.longText('path'), count: f.u32('count'), eachBytes: f.u32('bytes') },
  ],
});

/** Writes a CLIENT_NOTICE frame, whose id is the gateway's connection id. */
export const writeClientNotice = writerOf(FrameType.ClientNotice, NOTICE);

/** Decodes a CLIENT_NOTICE frame. @throws KvorumError FrameMalformed */
export const decodeClientNotice = decoderOf(NOTICE);
