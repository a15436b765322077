/** The rows of the event table: every recipe and long-lived method, as an application uses it. */

import assert from 'node:assert/strict';
import { unlessAborted } from '../../../../src/base/abort.ts';
import {
  type ConnectedClient,
  createBarrier,
  createDoubleBarrier,
  createElection,
  createQueue,
  type HoldOptions,
  registerService,
  transact,
  watchService,
} from '../../../../src/client/library.ts';

/** The TTL of all leases. It is long enough that expiry cannot hide a missing clean-up. */
export const TTL_SECONDS = 30;

/** What a subject runs with. Both clients are confined to the cell's namespace. */
export type Cell = {
  readonly client: ConnectedClient;
  readonly admin: ConnectedClient;
  /** The cell's directory in the v2 tree. */
  readonly path: string;
  readonly hold: HoldOptions;
  readonly signal: AbortSignal;
  /** Resolves after the event, when the subject is to finish. */
  readonly finish: Promise<void>;
  /** The items and jobs that reached the application. */
  readonly received: unknown[];
  /** Called when the subject no longer waits for a call that has the signal. */
  readonly onAcquired: () => void;
};

/** One row. A subject never releases a lost handle: that is the library's job. */
export type Subject = {
  readonly sharesLease?: boolean;
  readonly prepare?: (cell: Cell) => Promise<unknown>;
  readonly run: (cell: Cell) => Promise<unknown>;
  /** Makes the change that the subject waits for. */
  readonly unblock?: (cell: Cell) => Promise<unknown>;
  /** Checks that a cancelled run has consumed nothing that the application did not receive. */
  readonly checkCancelled?: (cell: Cell) => Promise<void>;
};

function holder<Handle extends { readonly lost: AbortSignal }>(
  acquire: (cell: Cell) => Promise<Handle>,
  release: (handle: Handle, cell: Cell) => Promise<unknown>,
): Subject {
  return {
    run: async (cell) => {
      const handle = await acquire(cell);
      cell.onAcquired();
      await unlessAborted(handle.lost, cell.finish);
      await release(handle, cell);
      assert(!handle.lost.aborted, 'a release is not a loss');
    },
  };
}

function follower<Item>(open: (cell: Cell) => AsyncIterable<Item>): Subject {
  return {
    prepare: ({ admin }) => admin.put('x/e', '0'),
    run: async (cell) => {
      for await (const item of open(cell)) {
        if (JSON.stringify(item instanceof Map ? [...item] : item).includes('last')) return;
      }
      assert(cell.signal.aborted, 'only the signal ends the iteration quietly');
    },
    unblock: ({ admin }) => admin.put('x/e', '{"Metadata":"last"}'),
  };
}

/** An iteration whose consumer is busy with the first item during the event. */
function reader(prepare: Subject['run'], open: (cell: Cell) => AsyncIterable<unknown>): Subject {
  const run = async (cell: Cell): Promise<void> => {
    for await (const _item of open(cell)) await unlessAborted(cell.signal, cell.finish);
  };
  return { prepare, run };
}

const shared = (subject: Subject): Subject => ({ ...subject, sharesLease: true });

const blocked = (subject: Subject): Subject => ({
  ...subject,
  prepare: ({ admin }) => admin.put('x/1', ''),
  unblock: ({ admin }) => admin.delete('x/1'),
});

const jobsOf = (client: ConnectedClient) =>
  client.workQueue<string>('x', { ttlSeconds: TTL_SECONDS, attemptsMax: 3 });

/** Adds a job that has one attempt left. */
async function addJob({ admin }: Cell): Promise<void> {
  const attempts = { put: 'x/attempts/a' };
  await admin.txn({ then: [attempts] });
  await admin.txn({ then: [attempts, { put: 'x/jobs/a', value: '"a"' }] });
}

async function checkJob({ admin, received }: Cell): Promise<void> {
  const job = await jobsOf(admin).tryTake();
  await job?.ack();
  assert.deepEqual(job ? [...received, job.attempt] : received, [3]);
}

const lock = holder(
  ({ client, hold, signal }) => client.lock('x', { ...hold, signal }),
  (held) => held.release(),
);

const leadership = holder(
  ({ client, hold, signal }) => client.campaign('x', 'first', { ...hold, signal }),
  (held) => held.proclaim('second').finally(held.resign),
);

const registration = holder(
  ({ client, hold, onAcquired }) => {
    onAcquired(); // it takes no signal
    return registerService(client, 'x', { address: 'a:1' }, hold);
  },
  (held) => held.update(1).finally(held.deregister),
);

const round = (partyCount: number): Subject =>
  holder(
    ({ client, hold, signal }) =>
      createDoubleBarrier(client, 'x', partyCount, hold).enter({ signal }),
    (held) => held.leave(),
  );

const job = (method: 'take' | 'tryTake'): Subject => ({
  ...holder(
    async ({ client, signal }) => (await jobsOf(client)[method]({ signal }))!,
    (held, { received }) => held.ack().then(() => received.push(held.attempt)),
  ),
  checkCancelled: checkJob,
});

/** All subjects, by name. */
export const SUBJECTS = {
  lease: holder(
    ({ client, signal }) => client.holdLease(TTL_SECONDS, { signal }),
    (held) => held.release(),
  ),
  lock,
  'lock/shared': shared(lock),
  tryLock: holder(
    async ({ client, hold, signal }) => (await client.tryLock('x', { ...hold, signal }))!,
    (held) => held.release(),
  ),
  leadership,
  'lock/wait': blocked(lock),
  'lock/wait/shared': shared(blocked(lock)),
  'campaign/wait': blocked(leadership),
  registration,
  'registration/shared': shared(registration),
  round: round(1),
  'round/shared': shared(round(1)),
  'round/enter': { ...round(2), unblock: ({ admin }) => admin.put('x/ready', '') },
  'round/leave': {
    prepare: ({ admin }) => admin.put('x/waiters/other', ''),
    run: async ({ client, hold, signal }) =>
      (await createDoubleBarrier(client, 'x', 2, hold).enter({ signal })).leave({ signal }),
    unblock: ({ admin }) => admin.delete('x/waiters/other'),
  },
  job: { ...job('tryTake'), prepare: addJob },
  'job/take': { ...job('take'), unblock: addJob },
  work: {
    run: async ({ client, signal, received, onAcquired }) => {
      const done = new AbortController();
      const handle = ({ attempt }: { attempt: number }): void => {
        onAcquired();
        received.push(attempt);
        done.abort();
      };
      await jobsOf(client).work(handle, { signal: AbortSignal.any([signal, done.signal]) });
    },
    unblock: addJob,
    checkCancelled: checkJob,
  },
  'queue/take': {
    run: async ({ client, signal, received }) =>
      received.push(await createQueue(client, 'x').take({ signal })),
    unblock: ({ admin }) => createQueue(admin, 'x').add('item'),
    checkCancelled: async ({ admin, received }) =>
      assert.equal((await admin.range('x/', { prefix: true })).count + received.length, 1),
  },
  'barrier/wait': blocked({
    run: ({ client, signal }) => createBarrier(client, 'x/1').wait({ signal }),
  }),
  view: {
    ...holder(
      ({ client, signal }) => client.text('x/').view({ signal }),
      async (view, { admin }) => {
        const { entries } = await admin.text('x/').list();
        await view.sync().finally(() => view.close());
        assert.deepEqual(new Map(view), new Map(entries.map(({ key, value }) => [key, value])));
      },
    ),
    prepare: ({ admin }) => admin.put('x/e', '0'),
  },
  observe: follower(({ client, signal }) => createElection(client, 'x').observe({ signal })),
  watchService: follower(({ client, signal }) => watchService(client, 'x', { signal })),
  watch: follower(({ client, signal }) => client.watch('x/e', { signal })),
  'watch/typed': follower(({ client, signal }) => client.json('x/').watch({ signal })),
  'watch/v2': {
    ...follower(({ client, path, signal }) => client.v2.watch(path, { signal })),
    unblock: ({ admin, path }) => admin.v2.put(path, 'last'),
  },
  pages: reader(
    ({ admin }) => admin.put('x/e', '0'),
    ({ client, signal }) => client.pages('x/', { prefix: true, signal }),
  ),
  history: reader(
    ({ admin }) => admin.put('x/e', '0'),
    ({ client, signal }) => client.history('x/e', { signal }),
  ),
  update: {
    run: ({ client, signal, finish }) =>
      client.json<number>('x/').update('n', (n = 0) => finish.then(() => n + 1), { signal }),
  },
  transact: {
    run: ({ client, signal, finish }) =>
      transact(
        client,
        async (stm) => {
          await stm.get('x/a');
          await finish;
          stm.put('x/a', (await stm.get('x/b')) ?? '');
        },
        { signal },
      ),
  },
} as const satisfies Record<string, Subject>;
