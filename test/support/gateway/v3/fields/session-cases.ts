/** Field cases of the Watch, Lease, Lock and Election services. */

import { KVService } from '../../../../../src/etcd/schema/kv.ts';
import { LeaseService as Lease } from '../../../../../src/etcd/schema/lease.ts';
import { ElectionService as Election } from '../../../../../src/etcd/schema/v3election.ts';
import { LockService as Lock } from '../../../../../src/etcd/schema/v3lock.ts';
import {
  type WatchRequest,
  type WatchResponse,
  WatchService,
} from '../../../../../src/etcd/schema/watch.ts';
import { type FieldCase, fieldCase, type Scene, type Stream } from './scene.ts';

const { Watch } = WatchService;
const NODELETE = 1;
const NEW: Buffer = Buffer.from('new');

const ofCreate = (fields: string): string => fields.replace(/\w+/g, 'WatchCreateRequest.$&');
const isProgress = ({ watch_id, created }: WatchResponse): boolean => watch_id === -1n && !created;

/** All responses to what has happened so far. */
function responsesSoFar(stream: Stream<WatchRequest, WatchResponse>): Promise<WatchResponse[]> {
  stream.send({ progress_request: {} });
  return stream.before(isProgress);
}

const WATCH_CASES: readonly FieldCase[] = [
  fieldCase(
    Watch,
    `create_request ${ofCreate('key range_end start_revision filters prev_kv watch_id')}`,
    ['7: b=2 b=1'],
    async (s) => {
      const start_revision = (await s.put('b', '1')) + 1;
      for (const key of 'abc') await s.put(key, '2');
      await s.call(KVService.DeleteRange, s.all);
      const range = { key: s.key('az'), range_end: s.key('c'), start_revision };
      const stream = s.open();
      stream.test({
        create_request: { ...range, filters: [NODELETE], prev_kv: true, watch_id: 7n },
      });
      return (await responsesSoFar(stream)).flatMap(({ watch_id, events }) =>
        events.map(({ kv, prev_kv }) => `${watch_id}: ${s.show([kv, prev_kv])}`),
      );
    },
  ),
  fieldCase(Watch, ofCreate('fragment'), [true, false], async (s) => {
    for (const key of 'abc') await s.put(key, 'x'.repeat(800_000));
    const start_revision = (await s.call(KVService.DeleteRange, s.all)).header!.revision;
    const stream = s.open();
    stream.test({ create_request: { ...s.all, start_revision, prev_kv: true, fragment: true } });
    const responses = await responsesSoFar(stream);
    return responses.filter(({ events }) => events.length > 0).map(({ fragment }) => fragment);
  }),
  fieldCase(Watch, ofCreate('progress_notify'), true, async (s) => {
    const stream = s.open();
    stream.test({ create_request: { key: s.key(), watch_id: 1n, progress_notify: true } });
    // Three notifications of a second watch show that the interval has passed.
    stream.send({ create_request: { key: s.key(), watch_id: 2n, progress_notify: true } });
    let count = 0;
    const seen = await stream.before(({ watch_id }) => watch_id === 2n && ++count > 3);
    return seen.some(({ watch_id, created }) => watch_id === 1n && !created);
  }),
  fieldCase(Watch, 'cancel_request WatchCancelRequest.watch_id', [2n], async (s) => {
    const stream = s.open();
    for (const watch_id of [1n, 2n]) stream.send({ create_request: { key: s.key(), watch_id } });
    stream.test({ cancel_request: { watch_id: 1n } });
    await responsesSoFar(stream);
    await s.put('k', '');
    const responses = await responsesSoFar(stream);
    return responses.filter(({ events }) => events.length > 0).map(({ watch_id }) => watch_id);
  }),
  fieldCase(Watch, 'progress_request', true, async (s) => {
    const stream = s.open();
    stream.send({ create_request: { key: s.key() } });
    await stream.next();
    stream.test({ progress_request: {} });
    stream.send({ create_request: { key: s.key('other') } });
    const first = await stream.next();
    await s.put('k', '');
    return [first, ...(await stream.before(({ events }) => events.length > 0))].some(isProgress);
  }),
];

const LEASE_CASES: readonly FieldCase[] = [
  fieldCase(Lease.LeaseGrant, 'TTL ID', 77, async (s) => {
    const id = (await s.grant()) ^ (1n << 40n);
    await s.test({ ID: id, TTL: 77 });
    return (await s.call(Lease.LeaseTimeToLive, { ID: id })).grantedTTL;
  }),
  fieldCase(Lease.LeaseRevoke, 'ID', [], async (s) => {
    const id = await s.grant();
    await s.put('k', '', id);
    await s.test({ ID: id });
    return s.pairs();
  }),
  fieldCase(Lease.LeaseKeepAlive, 'ID', 600, async (s) => {
    return (await s.test({ ID: await s.grant() })).TTL;
  }),
  fieldCase(Lease.LeaseTimeToLive, 'ID keys', 1, async (s) => {
    const id = await s.grant();
    await s.put('k', '', id);
    return (await s.test({ ID: id, keys: true })).keys.length;
  }),
];

/** Wins the scene's election with the value `old`. */
async function lead(s: Pick<Scene, 'call' | 'grant' | 'name'>) {
  const request = { name: Buffer.from(s.name), lease: await s.grant(), value: Buffer.from('old') };
  return (await s.call(Election.Campaign, request)).leader!;
}

/** Removes a key that a run without the name leaves in the queue of the empty name. */
async function release(s: Pick<Scene, 'call'>, key: Buffer): Promise<void> {
  await s.call(KVService.DeleteRange, { key });
}

function proclaimCase(fields: string): FieldCase {
  return fieldCase(Election.Proclaim, fields, [['new', true]], async (s) => {
    const leader = await lead(s);
    await s.test({ leader, value: NEW });
    return (await s.pairs()).map(({ value, lease }) => [`${value}`, lease === leader.lease]);
  });
}

function resignCase(fields: string): FieldCase {
  return fieldCase(Election.Resign, fields, [], async (s) => {
    await s.test({ leader: await lead(s) });
    return s.pairs();
  });
}

const BY_KEY = 'the key and its revision identify the leader, as in etcd';

const CONTEST_CASES: readonly FieldCase[] = [
  fieldCase(Lock.Lock, 'name lease', [true], async (s) => {
    const lease = await s.grant();
    const { key } = await s.test({ name: Buffer.from(s.name), lease });
    const pairs = await s.pairs();
    await release(s, key);
    return pairs.map((pair) => pair.lease === lease);
  }),
  fieldCase(Lock.Unlock, 'key', [], async (s) => {
    await s.test({ key: (await s.call(Lock.Lock, { name: Buffer.from(s.name) })).key });
    return s.pairs();
  }),
  fieldCase(Election.Campaign, 'name lease value', [['new', true]], async (s) => {
    const lease = await s.grant();
    const { leader } = await s.test({ name: Buffer.from(s.name), lease, value: NEW });
    const pairs = await s.pairs();
    await release(s, leader!.key);
    return pairs.map((pair) => [`${pair.value}`, pair.lease === lease]);
  }),
  proclaimCase('leader value LeaderKey.key LeaderKey.rev LeaderKey.lease'),
  { ...proclaimCase('LeaderKey.name'), noEffect: BY_KEY },
  resignCase('leader LeaderKey.key LeaderKey.rev'),
  { ...resignCase('LeaderKey.name LeaderKey.lease'), noEffect: BY_KEY },
  ...[Election.Leader, Election.Observe].map((method) =>
    fieldCase(method, 'name', 'old', async (s) => {
      const unnamed = await s.call(Election.Campaign, { value: NEW });
      await lead(s);
      const { kv } = await s.test({ name: Buffer.from(s.name) });
      await release(s, unnamed.leader!.key);
      return `${kv?.value}`;
    }),
  ),
];

export const SESSION_CASES: readonly FieldCase[] = [
  ...WATCH_CASES,
  ...LEASE_CASES,
  ...CONTEST_CASES,
];
