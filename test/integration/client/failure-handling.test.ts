/**
 * Every recipe and long-lived method against every event, on simulated time. Each cell checks the
 * outcome, and that no key, lease, timer, listener or socket is left. The guide has the same table
 * in docs/develop/client.md.
 */

import t from 'tap';
import { RATE_DELAY_MAX_MS } from '../../../include/clients.ts';
import { numberOf } from '../../../src/client/operations/node-rates.ts';
import { perform, type Stage, TOKEN_TTL_MS } from '../../support/client/events/stage.ts';
import { SUBJECTS, type Subject, TTL_SECONDS } from '../../support/client/events/subjects.ts';
import { Trial } from '../../support/client/events/trial.ts';
import { leadersOf } from '../../support/sim/recovery/operator.ts';

// Every refused connection creates errors, and their stacks would take much of the CPU time.
Error.stackTraceLimit = 0;

type Name = keyof typeof SUBJECTS;

/** Subjects of one kind react alike. */
type Kind = 'lease' | 'holder' | 'leaver' | 'follower' | 'watch' | 'v2' | 'reader' | 'writer';

/** Each subject's kind, and how it ends when its signal aborts. */
const ROWS: Record<Name, readonly [Kind, 'rejects' | 'returns' | 'has no signal']> = {
  lease: ['lease', 'rejects'],
  lock: ['holder', 'rejects'],
  'lock/shared': ['holder', 'rejects'],
  tryLock: ['holder', 'rejects'],
  leadership: ['holder', 'rejects'],
  'lock/wait': ['holder', 'rejects'],
  'lock/wait/shared': ['holder', 'rejects'],
  'campaign/wait': ['holder', 'rejects'],
  registration: ['holder', 'has no signal'],
  'registration/shared': ['holder', 'has no signal'],
  round: ['holder', 'rejects'],
  'round/shared': ['holder', 'rejects'],
  'round/enter': ['holder', 'rejects'],
  job: ['holder', 'rejects'],
  'round/leave': ['leaver', 'rejects'],
  'job/take': ['follower', 'rejects'],
  work: ['follower', 'returns'],
  'queue/take': ['follower', 'rejects'],
  'barrier/wait': ['follower', 'rejects'],
  view: ['follower', 'rejects'],
  observe: ['follower', 'returns'],
  watchService: ['follower', 'returns'],
  watch: ['watch', 'returns'],
  'watch/typed': ['watch', 'returns'],
  'watch/v2': ['v2', 'rejects'],
  pages: ['reader', 'rejects'],
  history: ['reader', 'rejects'],
  update: ['writer', 'rejects'],
  transact: ['writer', 'rejects'],
};

const NAMES = Object.keys(ROWS) as Name[];

type Event = {
  readonly happen: (stage: Stage, trials: readonly Trial[]) => Promise<unknown>;
  readonly outcomes: Record<Kind, string> & Partial<Record<Name, string>>;
  /** The event precedes the start of the subjects. */
  readonly isFirst?: boolean;
  /** Wraps the changes that the subjects wait for. */
  readonly around?: (
    stage: Stage,
    trials: readonly Trial[],
    unblock: () => Promise<unknown>,
  ) => Promise<unknown>;
  readonly login?: 'token' | 'refreshed token';
  /** The client cannot revoke its leases, so they must expire. */
  readonly awaitsExpiry?: boolean;
};

function all(outcome: string): Record<Kind, string> {
  const waits = { leaver: outcome, follower: outcome, watch: outcome, v2: outcome };
  return { ...waits, lease: outcome, holder: outcome, reader: outcome, writer: outcome };
}

function each(outcome: string, ...rows: readonly (Kind | Name)[]): Partial<Event['outcomes']> {
  return Object.fromEntries(rows.map((row) => [row, outcome]));
}

const outage = (durationMs: number) => async (stage: Stage) => {
  stage.killAll();
  await stage.sleep(durationMs);
  await stage.startAll();
};

const isolated =
  (meanwhile: Event['happen']): Event['happen'] =>
  async (stage, trials) => {
    for (const { actor } of trials) actor.isolate(true);
    await stage.sleep(TOKEN_TTL_MS + 2_000);
    await meanwhile(stage, trials);
    for (const { actor } of trials) actor.isolate(false);
  };

/** Changes the value that the followers see. */
async function write(stage: Stage): Promise<number> {
  const { kvs } = await stage.admin.range('/', { prefix: true });
  const followed = kvs.filter(({ key }) => String(key).endsWith('x/e'));
  for (const { key } of followed) await stage.admin.put(key, '1');
  await stage.sleep(1_000);
  return (await stage.admin.put('other', '')).revision;
}

const RESTORED = {
  outcomes: { ...all('ClusterRestored'), follower: 'ok', writer: 'ok' },
  awaitsExpiry: true,
};

const restore = (bump: number): Event => ({
  ...RESTORED,
  happen: async (stage, trials) => {
    const backup = await stage.backUp();
    await write(stage);
    await stage.restore(backup, bump);
    await Promise.all(trials.map(({ actor }) => actor.client.put('works', '')));
  },
});

const force = (bump: number): Event => ({
  ...RESTORED,
  happen: async (stage, trials) => {
    await stage.force(bump, () => write(stage));
    await Promise.all(trials.map(({ actor }) => actor.client.get('works')));
  },
});

const fillQuota = ({ admin }: Stage) => admin.setQuota('', { hardKeys: 1 });

const FULL_QUOTA: Omit<Event, 'outcomes'> = {
  happen: fillQuota,
  // A quota binds root too, so it is lifted while the subjects cannot use the gap.
  around: async (stage, trials, unblock) => {
    for (const { actor } of trials) actor.isolate(true);
    await stage.admin.deleteQuota('');
    await unblock();
    await fillQuota(stage);
    for (const { actor } of trials) actor.isolate(false);
  },
};

const RATE_LIMIT: Omit<Event, 'outcomes'> = {
  happen: async (stage) => {
    await stage.admin.setRateLimit({ user: 'app' }, { bytesPerSecond: 1 });
    await stage.sleep(500);
    // One request exceeds the limit of its member for a minute.
    for (const { client } of stage.connectToEach()) await client.get('k'.repeat(100));
  },
  around: async (stage, _trials, unblock) => {
    await unblock();
    await stage.sleep(2 * RATE_DELAY_MAX_MS);
    await stage.admin.deleteRateLimit({ user: 'app' });
  },
};

const limitWatches = ({ admin }: Stage) => admin.setRateLimit({ user: 'app' }, { watchesMax: 1 });

async function block(stage: Stage): Promise<void> {
  for (const { client } of stage.connectToEach('root')) {
    await client.blockClients({ user: 'app' }, 600);
  }
}

const EVENTS: Record<string, Event> = {
  'a short outage': { happen: outage(7_000), outcomes: all('ok') },
  'an outage beyond the TTL': {
    happen: outage(TTL_SECONDS * 1_000 + 2_000),
    outcomes: { ...all('ok'), lease: 'Unreachable', holder: 'Unreachable' },
    awaitsExpiry: true,
  },
  'a leader change': {
    happen: async ({ site }) => leadersOf(site)[0]!.machine.crash('power'),
    outcomes: all('ok'),
  },
  'a revoked lease': {
    happen: async ({ admin }) =>
      Promise.all((await admin.leases()).ids.map((id) => admin.revokeLease(id))),
    outcomes: { ...all('ok'), lease: 'LeaseNotFound', holder: 'NotHeld' },
  },
  'a deleted key': {
    happen: async ({ admin }) => {
      for (const { key, lease } of (await admin.range('/', { prefix: true })).kvs) {
        if (lease !== 0n || String(key).endsWith('x/e')) await admin.delete(key);
      }
    },
    outcomes: { ...all('ok'), holder: 'NotHeld' },
  },
  'a permission that is revoked for a while': {
    happen: async (stage, trials) => {
      await stage.admin.revokeRole('app', 'app');
      // A v2 wait is authorized again only when it has an event.
      await Promise.all(trials.map(({ cell }) => stage.admin.v2.put(cell.path, '')));
      await stage.sleep(3_000);
      await stage.admin.grantRole('app', 'app');
    },
    outcomes: { ...all('PermissionDenied'), lease: 'ok', reader: 'ok', writer: 'ok' },
    awaitsExpiry: true,
  },
  'a permission that is denied from the start': {
    isFirst: true,
    happen: ({ admin }) => admin.revokeRole('app', 'app'),
    outcomes: { ...all('PermissionDenied'), lease: 'ok' },
  },
  'a quota that fills up': {
    ...FULL_QUOTA,
    outcomes: { ...all('ok'), writer: 'QuotaExceeded' },
  },
  'a quota that is full from the start': {
    ...FULL_QUOTA,
    isFirst: true,
    outcomes: { ...all('ok'), ...each('QuotaExceeded', 'holder', 'leaver', 'writer'), job: 'ok' },
  },
  'a rate limit': {
    ...RATE_LIMIT,
    // Each of these starts a new call after the event: proclaim, update, sync or a commit.
    outcomes: {
      ...all('ok'),
      ...each('RateLimited', 'leadership', 'registration', 'registration/shared', 'view', 'writer'),
    },
  },
  'a rate limit that is exceeded from the start': {
    ...RATE_LIMIT,
    isFirst: true,
    outcomes: { ...all('RateLimited'), ...each('ok', 'watch', 'v2', 'work', 'job/take') },
  },
  'a new watch limit and a reconnection': {
    happen: (stage) => limitWatches(stage).then(() => outage(1_000)(stage)),
    outcomes: { ...all('ok'), v2: 'TooManyWatches' },
  },
  'a watch limit that is reached from the start': {
    isFirst: true,
    happen: async (stage) => {
      await limitWatches(stage);
      for (const { client } of stage.connectToEach()) await client.watch('other').created;
    },
    outcomes: { ...all('ok'), ...each('TooManyWatches', 'watch', 'v2', 'view', 'history') },
  },
  'a block': {
    happen: block,
    outcomes: { ...all('ClientBlocked'), reader: 'ok' },
    awaitsExpiry: true,
  },
  'a block from the start': {
    isFirst: true,
    happen: block,
    outcomes: all('ClientBlocked'),
    awaitsExpiry: true,
  },
  'an expired token': {
    login: 'token',
    happen: isolated(write),
    outcomes: { ...all('InvalidAuthToken'), reader: 'ok' },
    awaitsExpiry: true,
  },
  'an expired token with refreshToken': {
    login: 'refreshed token',
    happen: isolated(write),
    outcomes: all('ok'),
  },
  'a missed compaction': {
    happen: isolated(async (stage) => stage.admin.compact(await write(stage))),
    outcomes: { ...all('ok'), watch: 'Compacted' },
  },
  'a restore': restore(1_000_000),
  'a restore without a bump': restore(0),
  'a force': force(1_000_000),
  'a force without a bump': force(0),
  'an unrelated cluster at the same addresses': {
    happen: (stage) => stage.found(),
    outcomes: { ...all('ClusterMismatch'), reader: 'ok' },
    awaitsExpiry: true,
  },
  'close()': {
    happen: (_stage, trials) => Promise.all(trials.map(({ actor }) => actor.client.close())),
    outcomes: { ...all('Stopped'), reader: 'ok' },
    awaitsExpiry: true,
  },
};

async function prepareTrial(
  stage: Stage,
  subject: Subject,
  login?: Event['login'],
): Promise<Trial> {
  const refresh = login === 'refreshed token' && { refreshToken: stage.newToken };
  const actor = stage.connect(login && { token: await stage.newToken(), ...refresh });
  const trial = new Trial(stage, actor, subject);
  await trial.prepare();
  return trial;
}

for (const [title, event] of Object.entries(EVENTS)) {
  const { happen, outcomes, login, awaitsExpiry, isFirst, around } = event;
  t.test(`every subject reacts to ${title} as documented`, async (t) => {
    await perform(async (stage) => {
      const trials = await Promise.all(
        NAMES.map((name) => prepareTrial(stage, SUBJECTS[name], login)),
      );
      if (isFirst) await happen(stage, trials).then(() => stage.sleep(500));
      for (const trial of trials) trial.start();
      await stage.sleep(1_000);
      if (!isFirst) await happen(stage, trials);
      // A lease notices its loss at the next renewal.
      await stage.sleep((awaitsExpiry ? TTL_SECONDS + 3 : TTL_SECONDS / 3) * 1_000);
      const unblock = () => Promise.all(trials.map((trial) => trial.unblock()));
      await (around?.(stage, trials, unblock) ?? unblock());
      await stage.sleep(6_000);
      const cells = await Promise.all(
        trials.map(async (trial) => [trial.outcome, ...(await trial.end())]),
      );
      for (const [at, name] of NAMES.entries())
        t.equal(cells[at]!.join(), outcomes[name] ?? outcomes[ROWS[name][0]], name);
      t.strictSame((await stage.admin.leases()).ids, [], 'no lease is left');
    });
  });
}

/** Aborts a subject at its client's n-th step. Returns how it ended, and what it left. */
async function abortAt(stage: Stage, name: Name, step: number, isCut: boolean): Promise<string> {
  const trial = await prepareTrial(stage, SUBJECTS[name]);
  trial.start();
  const { actor, stopping, subject } = trial;
  let ending = 'finished';
  let stepCount = 0;
  const abort = async (): Promise<void> => {
    actor.isolate(isCut);
    stopping.abort(new Error('cancelled'));
    // No time passes. The first event can run before the promise jobs of the abort.
    await stage.sleep(0).then(() => stage.sleep(0));
    const { outcome } = trial;
    ending = { aborted: 'rejects', ok: 'returns', early: 'returns' }[outcome] ?? outcome;
  };
  actor.onStep = () => {
    if (stepCount === step && trial.outcome === 'running' && !trial.isAcquired) void abort();
    stepCount += 1;
  };
  actor.onStep();
  await stage.sleep(300);
  await trial.unblock();
  await stage.sleep(isCut ? 6_000 : 0);
  actor.isolate(false);
  await stage.sleep(isCut ? 4_000 : 1_000);
  await subject.checkCancelled?.(trial.cell);
  const isStuck = ending === 'finished' && trial.outcome !== 'ok';
  return [isStuck ? trial.outcome : ending, ...(await trial.end())].join();
}

for (const isCut of [false, true]) {
  t.test(`an abort at any step ${isCut ? 'of an outage ' : ''}ends a call at once`, async (t) => {
    const warnings = await perform(async (stage) => {
      const abortEverywhere = async (name: Name): Promise<void> => {
        const endings = new Set<string>();
        for (let step = 0; !endings.delete('finished'); step += 4) {
          const runs = [0, 1, 2, 3].map((offset) => abortAt(stage, name, step + offset, isCut));
          for (const ending of await Promise.all(runs)) endings.add(ending);
        }
        t.equal([...endings].join(' | ') || 'has no signal', ROWS[name][1], name);
      };
      await Promise.all(NAMES.map(abortEverywhere));
      t.strictSame((await stage.admin.leases()).ids, [], 'no lease is left');
      const { families } = await stage.admin.metrics({ endpoint: leaderEndpoint(stage) });
      t.equal(
        numberOf({ families, atMs: 0 }, 'etcd_debugging_server_lease_expired_total'),
        0,
        'none has expired',
      );
    });
    t.strictSame(warnings, []);
  });
}

function leaderEndpoint({ site }: Stage): string {
  const { name, port } = leadersOf(site)[0]!.machine;
  return `${name}:${port}`;
}
