/** Field cases of the KV service. Operations are checked alone and inside a transaction. */

import type { Method } from '../../../../../src/etcd/protobuf/schema.ts';
import {
  type Compare,
  type DeleteRangeRequest,
  type DeleteRangeResponse,
  KVService,
  type PutRequest,
  type PutResponse,
  type RangeRequest,
  type RangeResponse,
} from '../../../../../src/etcd/schema/kv.ts';
import { type FieldCase, fieldCase, outcomeOf, type Scene, type Sparse } from './scene.ts';

const { Range, RangeStream, Put, DeleteRange, Txn, Compact } = KVService;
const [DESCEND, BY_VALUE, GREATER] = [2, 4, 1];
const Target = { Version: 0, Create: 1, Mod: 2, Value: 3, Lease: 4 } as const;
const NEW: Buffer = Buffer.from('new');

/** Sends an operation in a request of some method. */
type Send<Q, S> = (request: Sparse<Q>, isLeaderless?: boolean) => Promise<S>;

/** Makes a case of an operation, for any method that carries it. */
type OperationCase<Q, S> = (
  fields: string,
  expected: unknown,
  run: (scene: Scene, send: Send<Q, S>) => Promise<unknown>,
) => FieldCase;

function carriedBy<A, B, Q, S>(
  method: Method<A, B>,
  message: string,
  wrap: (request: Sparse<Q>) => Sparse<A>,
  unwrap: (response: B) => S | undefined,
): OperationCase<Q, S> {
  return (fields, expected, run) =>
    fieldCase(method, fields.replace(/\w+/g, `${message}.$&`), expected, (s) =>
      run(s as Scene, async (request, isLeaderless) => {
        const wrapped = wrap(request);
        return unwrap(await (isLeaderless ? s.testLeaderless(wrapped) : s.test(wrapped)))!;
      }),
    );
}

function direct<Q, S>(method: Method<Q, S>, message: string): OperationCase<Q, S> {
  return carriedBy<Q, S, Q, S>(
    method,
    message,
    (request) => request,
    (response) => response,
  );
}

/** @param rejection the start of the errors for sorting and filtering, if the method has neither */
function rangeCases(make: OperationCase<RangeRequest, RangeResponse>, rejection?: string) {
  /** Reads a=2, b=3 and c=1, created in that order; `a` is modified last. */
  const read = (fields: string, expected: string, how: (first: number) => Sparse<RangeRequest>) =>
    make(fields, expected, async (s, send) => {
      const first = await s.put('a', '0');
      for (const [key, value] of ['b3', 'c1', 'a2']) await s.put(key!, value!);
      const { kvs, count } = await send({ ...s.all, ...how(first) });
      return `${count}: ${s.show(kvs)}`;
    });
  const unless =
    (feature: string): typeof read =>
    (fields, expected, how) =>
      read(fields, rejection === undefined ? expected : `${rejection} ${feature}`, how);
  const sorted = unless('custom sort orders');
  const filtered = unless('revision filters');
  return [
    read('key range_end limit', '3: a=2 b=3', () => ({ limit: 2 })),
    read('revision', '1: a=0', (first) => ({ revision: first })),
    read('keys_only', '3: a= b= c=', () => ({ keys_only: true })),
    read('count_only', '3: ', () => ({ count_only: true })),
    sorted('sort_order', '3: c=1 b=3 a=2', () => ({ sort_order: DESCEND })),
    sorted('sort_target', '3: c=1 a=2 b=3', () => ({ sort_order: 1, sort_target: BY_VALUE })),
    filtered('min_mod_revision', '3: a=2 c=1', (first) => ({ min_mod_revision: first + 2 })),
    filtered('max_mod_revision', '3: b=3', (first) => ({ max_mod_revision: first + 1 })),
    filtered('min_create_revision', '3: c=1', (first) => ({ min_create_revision: first + 2 })),
    filtered('max_create_revision', '3: a=2', (first) => ({ max_create_revision: first })),
    make('serializable', 0, async (s, send) => {
      return (await send({ key: s.key(), serializable: true }, true)).count;
    }),
  ];
}

function putCases(make: OperationCase<PutRequest, PutResponse>): FieldCase[] {
  return [
    make('key value lease', ['k=new', true], async (s, send) => {
      const lease = await s.grant();
      await send({ key: s.key(), value: NEW, lease });
      const pairs = await s.pairs();
      return [s.show(pairs), pairs[0]?.lease === lease];
    }),
    make('prev_kv', 'k=old', async (s, send) => {
      await s.put('k', 'old');
      return s.show([(await send({ key: s.key(), prev_kv: true })).prev_kv]);
    }),
    make('ignore_value ignore_lease', ['k=old', true], async (s, send) => {
      const lease = await s.grant();
      await s.put('k', 'old', lease);
      await send({ key: s.key(), ignore_value: true, ignore_lease: true });
      const pairs = await s.pairs();
      return [s.show(pairs), pairs[0]?.lease === lease];
    }),
  ];
}

function deleteCase(make: OperationCase<DeleteRangeRequest, DeleteRangeResponse>): FieldCase {
  return make('key range_end prev_kv', ['a=1 b=1', 'c=1'], async (s, send) => {
    for (const key of 'abc') await s.put(key, '1');
    const { prev_kvs } = await send({ key: s.key('a'), range_end: s.key('c'), prev_kv: true });
    return [s.show(prev_kvs), s.show(await s.pairs())];
  });
}

/** A comparison that holds for k=new, which has two versions and a lease. */
function compareCase(fields: string, how: (created: number, lease: bigint) => Sparse<Compare>) {
  return fieldCase(Txn, fields.replace(/\w+/g, 'Compare.$&'), true, async (s) => {
    const lease = await s.grant();
    const created = await s.put('k', 'old');
    await s.put('k', 'new', lease);
    return (await s.test({ compare: [{ key: s.key(), ...how(created, lease) }] })).succeeded;
  });
}

const TXN_CASES: readonly FieldCase[] = [
  compareCase('key version', () => ({ target: Target.Version, version: 2 })),
  compareCase('result', () => ({ result: GREATER, target: Target.Version, version: 1 })),
  compareCase('target create_revision', (at) => ({ target: Target.Create, create_revision: at })),
  compareCase('mod_revision', (at) => ({ target: Target.Mod, mod_revision: at + 1 })),
  compareCase('value', () => ({ target: Target.Value, value: NEW })),
  compareCase('lease', (_, lease) => ({ target: Target.Lease, lease })),
  fieldCase(Txn, 'Compare.range_end', false, async (s) => {
    await s.put('k', '');
    return (await s.test({ compare: [{ ...s.all, version: 0 }] })).succeeded;
  }),
  fieldCase(Txn, 'compare failure', 'else=', async (s) => {
    const compare = [{ key: s.key(), version: 1 }];
    await s.test({ compare, failure: [{ request_put: { key: s.key('else') } }] });
    return s.show(await s.pairs());
  }),
  fieldCase(
    Txn,
    `success ${'put range delete_range txn'.replace(/\w+/g, 'RequestOp.request_$&')}`,
    ['a=', 'a= c='],
    async (s) => {
      await s.put('b', '');
      const success = [
        { request_put: { key: s.key('a') } },
        { request_delete_range: { key: s.key('b') } },
        { request_range: s.all },
        { request_txn: { success: [{ request_put: { key: s.key('c') } }] } },
      ];
      const { responses } = await s.test({ success });
      return [s.show(responses[2]?.response_range?.kvs ?? []), s.show(await s.pairs())];
    },
  ),
];

const COMPACT_CASES: readonly FieldCase[] = [
  fieldCase(
    Compact,
    'revision',
    'etcdserver: mvcc: required revision has been compacted',
    async (s) => {
      const first = await s.put('k', '1');
      await outcomeOf(s.test({ revision: await s.put('k', '2') }));
      return s.call(Range, { key: s.key(), revision: first });
    },
  ),
  fieldCase(Compact, 'physical', true, async (s) => {
    const { client, member } = s.servers;
    // Enough history that removing it takes many steps.
    await Promise.all(Array.from({ length: 5_000 }, () => client.put(s.key(), '')));
    const revision = await s.put('k', '');
    await s.test({ revision, physical: true });
    return member.store.compactedPhysically() >= revision;
  }),
];

export const KV_CASES: readonly FieldCase[] = [
  ...rangeCases(direct(Range, 'RangeRequest')),
  ...rangeCases(
    carriedBy(
      RangeStream,
      'RangeRequest',
      (range: Sparse<RangeRequest>) => range,
      (response) => response.range_response,
    ),
    'RangeStream does not support',
  ),
  ...rangeCases(
    carriedBy(
      Txn,
      'RangeRequest',
      (request_range: Sparse<RangeRequest>) => ({ success: [{ request_range }] }),
      ({ responses }) => responses[0]?.response_range,
    ),
  ),
  ...putCases(direct(Put, 'PutRequest')),
  ...putCases(
    carriedBy(
      Txn,
      'PutRequest',
      (request_put: Sparse<PutRequest>) => ({ success: [{ request_put }] }),
      ({ responses }) => responses[0]?.response_put,
    ),
  ),
  deleteCase(direct(DeleteRange, 'DeleteRangeRequest')),
  deleteCase(
    carriedBy(
      Txn,
      'DeleteRangeRequest',
      (request_delete_range: Sparse<DeleteRangeRequest>) => ({
        success: [{ request_delete_range }],
      }),
      ({ responses }) => responses[0]?.response_delete_range,
    ),
  ),
  ...TXN_CASES,
  ...COMPACT_CASES,
];
