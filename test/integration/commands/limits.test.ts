/**
 * Every command that sends several requests against every limit. Each cell checks the outcome, and
 * that a rejected command has changed nothing.
 */

import { join } from 'node:path';
import t from 'tap';
import type { OperatorClient } from '../../../include/client.ts';
import type { RateLimit } from '../../../include/kvstore.ts';
import { createCluster, startCluster } from '../../support/cluster/processes.ts';
import {
  type Outcome,
  type RunningCommand,
  startCommand,
} from '../../support/commands/fake-terminal.ts';
import { startOneNode } from '../../support/commands/one-node.ts';
import { freePorts } from '../../support/free-ports.ts';
import { addUser, enableAuth, PASSWORD } from '../../support/node/admit/auth-fixture.ts';
import { nextPoll, until } from '../../support/wait.ts';

t.setTimeout(300_000);

/** More keys than one transaction takes. */
const KEYS = Array.from({ length: 200 }, (_, n) => String(n).padStart(3, '0'));

const cluster = await createCluster(t, { size: 1 });
const target = join(cluster.directory, 'backups');
await cluster.start(0, [
  ...['--backup-target', target, '--backup-interval=100ms', '--bcrypt-cost=4'],
  '--metrics-limit-labels=name',
]);
const root = (await enableAuth(t, cluster.endpoints)) as OperatorClient;
for (const user of ['ops', 'app']) await addUser(root, user, '\0', '\0');
await addUser(root, 'nobody');
await root.grantRole('ops', 'root');

/** The destination of `migrate`, which stands in for etcd. */
const [etcdPort] = await freePorts(1);
const etcdCluster = await startCluster(t, { size: 1, attributes: { 0: `client=${etcdPort}` } });
const etcd = etcdCluster.client() as OperatorClient;

function start(user: string, line: string, input = ''): RunningCommand {
  const environment = {
    KVORUM_ENDPOINTS: cluster.endpoints.join(),
    KVORUM_COMMAND_TIMEOUT: '60s',
    KVORUM_USER: `${user}:${PASSWORD}`,
  };
  const command = startCommand(line.split(' '), environment);
  command.input.end(input);
  return command;
}

async function putAll(
  prefix: string,
  contentOf: (key: string) => string = () => 'v',
): Promise<void> {
  await Promise.all(KEYS.map((key) => root.put(prefix + key, contentOf(key))));
}

const read = async (prefix: string) => (await root.range(prefix, { prefix: true })).kvs;

async function backUp(): Promise<number> {
  const { revision } = await root.put('backed-up', '');
  t.match(await start('root', 'backup wait').ended, { exitCode: 0 });
  return revision;
}

const records = (prefix: string, contentOf: (key: string) => string = () => 'v'): string =>
  KEYS.map((key) => JSON.stringify({ key: prefix + key, value: contentOf(key) })).join('\n');

const mirror = (user: string, from: string, to: string): string =>
  `make-mirror --prefix ${from} --dest-prefix ${to} ` +
  `--dest-user ${user}:${PASSWORD} ${cluster.endpoints}`;

async function untilMirrored(prefix: string, isOver: () => boolean): Promise<void> {
  await until(async () => isOver() || (await read(prefix)).length >= KEYS.length, {
    pause: nextPoll,
  });
}

await putAll('restore-prefix/');
await putAll('make-mirror/from/');
const saved = await backUp();

type Subject = {
  /** The prefix to limit, which is also the one that the command writes to. */
  readonly prefix: string;
  readonly start: (user: string) => RunningCommand;
  /** Resolves when a command that runs until Ctrl-C has done its work. */
  readonly ready?: (command: RunningCommand, isOver: () => boolean) => Promise<void>;
};

const SUBJECTS = {
  import: { prefix: 'import/', start: (user) => start(user, 'import', records('import/')) },
  'restore-prefix': {
    prefix: 'restore-prefix/',
    start: (user) =>
      start(user, `backup restore-prefix ${target} --prefix restore-prefix/ --revision ${saved}`),
  },
  'make-mirror': {
    prefix: 'make-mirror/',
    start: (user) => start(user, mirror(user, 'make-mirror/from/', 'make-mirror/to/')),
    ready: (_command, isOver) => untilMirrored('make-mirror/to/', isOver),
  },
  lock: {
    prefix: 'lock/',
    start: (user) => start(user, 'lock lock'),
    ready: ({ printed }) => printed('lock/'),
  },
  elect: {
    prefix: 'elect/',
    start: (user) => start(user, 'elect elect me'),
    ready: ({ printed }) => printed('elect/'),
  },
  service: {
    prefix: 'services/',
    start: (user) => start(user, 'service register web --port 1 --interval 100ms'),
    ready: ({ complained }) => complained('is registered'),
  },
  drill: { prefix: 'drill/', start: (user) => start(user, `backup drill ${target}`) },
  migrate: {
    prefix: '\0',
    start: (user) => start(user, `migrate --to 127.0.0.1:${etcdPort} --until-equal`),
  },
} as const satisfies Record<string, Subject>;

type Name = keyof typeof SUBJECTS;

type Event = {
  readonly user: string;
  /** Imposes the limit for one command, and returns a function that lifts it. */
  readonly impose?: (prefix: string) => Promise<() => Promise<unknown>>;
  /** The limit is lifted once it has rejected a command that goes on nevertheless. */
  readonly isOutwaited?: boolean;
  /** The error of the commands that do not succeed. */
  readonly error: RegExp;
  readonly succeeding: readonly Name[];
};

async function limit(prefix: string, levels: Partial<RateLimit>): Promise<() => Promise<unknown>> {
  await root.setRateLimit({ prefix }, levels);
  return () => root.deleteRateLimit({ prefix });
}

const EVENTS: Record<string, Event> = {
  'a full quota': {
    user: 'ops',
    impose: async (given) => {
      const [client, prefix] = given === '\0' ? [etcd, ''] : [root, given];
      // The first transaction of a bulk write would fit.
      const isBulk = ['import/', 'restore-prefix/', 'make-mirror/'].includes(prefix);
      const hardKeys = (await read(given)).length + 150;
      await client.setQuota(prefix, isBulk ? { hardKeys } : { hardBytes: 1 });
      return () => client.deleteQuota(prefix);
    },
    error: /prefix quota exceeded: .*and the limit is/,
    succeeding: ['drill'],
  },
  'a rate limit': {
    user: 'ops',
    // It admits one request, and is then exceeded for a minute.
    impose: (prefix) => limit(prefix, { bytesPerSecond: 1 }),
    isOutwaited: true,
    error: /rate limit exceeded/,
    succeeding: Object.keys(SUBJECTS) as Name[],
  },
  'a watch limit': {
    user: 'ops',
    impose: async (prefix) => {
      const watcher = root.watch(prefix);
      await watcher.created;
      const lift = await limit(prefix, { watchesMax: 1 });
      return () => watcher.close().then(lift);
    },
    isOutwaited: true,
    error: /is limited to 1 open watches/,
    succeeding: ['import', 'restore-prefix', 'lock', 'elect', 'service', 'drill'],
  },
  'a denied permission': { user: 'nobody', error: /permission denied/, succeeding: [] },
  'a block': {
    user: 'app',
    error: /has blocked the user "app"|needs the root role/,
    succeeding: [],
  },
};

/** Returns how often the limit on a prefix has held a request back. */
async function exceededCount(prefix: string): Promise<number> {
  const { families } = await root.metrics();
  const { samples } = families.find(({ name }) => name === 'kvorum_rate_limit_exceeded_total')!;
  const label = JSON.stringify(['target', prefix.replace('\0', '\\x00')]);
  const own = samples.find(({ labels }) => JSON.stringify(labels).includes(label));
  return own && 'value' in own ? own.value : 0;
}

/** Runs commands together. All limits are set first, because each change refills every limit. */
async function runAll(names: readonly Name[], event: Event): Promise<Outcome[]> {
  const subjects: Subject[] = names.map((name) => SUBJECTS[name]);
  const lifts = await Promise.all(subjects.map(({ prefix }) => event.impose?.(prefix)));
  const lift = () => Promise.all(lifts.splice(0).map((each) => each?.()));
  const runs = subjects.map((subject) => {
    const run = { subject, command: subject.start(event.user), isOver: false };
    void run.command.ended.then(() => {
      run.isOver = true;
    });
    return run;
  });
  if (event.isOutwaited) {
    for (const run of runs) {
      await until(async () => run.isOver || (await exceededCount(run.subject.prefix)) >= 2, {
        pause: nextPoll,
      });
    }
    await lift();
  }
  const outcomes = runs.map(async (run) => {
    const { ended, interrupt } = run.command;
    await Promise.race([ended, run.subject.ready?.(run.command, () => run.isOver) ?? ended]);
    if (run.isOver) return ended;
    interrupt();
    return { ...(await ended), exitCode: 0 };
  });
  return Promise.all(outcomes).finally(lift);
}

for (const [title, event] of Object.entries(EVENTS)) {
  t.test(`every command reacts to ${title} as documented`, async (t) => {
    if (event.user === 'app') {
      await root.blockClients({ user: 'app' }, 600);
      t.teardown(() => root.unblockClients({ user: 'app' }));
    }
    for (const prefix of ['import/', 'restore-prefix/', 'make-mirror/to/']) {
      await root.delete(prefix, { prefix: true });
    }
    // A migration needs a source that nothing writes to.
    const others = (Object.keys(SUBJECTS) as Name[]).filter((name) => name !== 'migrate');
    for (const names of [others, ['migrate'] as const]) {
      const readAll = () => Promise.all(names.map((name) => read(SUBJECTS[name].prefix)));
      const before = await readAll();
      const outcomes = await runAll(names, event);
      const after = await readAll();
      for (const [at, name] of names.entries()) {
        if (event.succeeding.includes(name)) t.match(outcomes[at], { exitCode: 0 }, name);
        else {
          t.not(outcomes[at]!.exitCode, 0, name);
          t.match(outcomes[at]!.err, event.error, name);
          t.strictSame(after[at], before[at], `${name} leaves nothing`);
        }
      }
    }
    t.strictSame((await root.leases()).ids, [], 'no lease is left');
  });
}

t.test('a bulk write whose end state fits a full quota frees space first', async (t) => {
  const growing = (key: string): string => (key < '100' ? 'long value' : '');
  const shrinking = (key: string): string => (key < '100' ? '' : 'long value');
  const valuesOf = async (prefix: string) => (await read(prefix)).map(({ value }) => `${value}`);
  await putAll('fit/from/', growing);
  await putAll('fit/restored/a', growing);
  const revision = await backUp();
  await root.delete('fit/restored/', { prefix: true });
  for (const prefix of ['fit/imported/', 'fit/to/', 'fit/restored/b'])
    await putAll(prefix, shrinking);
  const full = async (prefix: string): Promise<void> => {
    const kvs = await read(prefix);
    const hardBytes = kvs.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
    await root.setQuota(prefix, { hardKeys: kvs.length, hardBytes });
  };
  for (const prefix of ['fit/imported/', 'fit/to/', 'fit/restored/']) await full(prefix);

  const importing = start('app', 'import', records('fit/imported/', growing));
  t.match(await importing.ended, { exitCode: 0, err: /imported 200 keys/ });
  const restore = `backup restore-prefix ${target} --prefix fit/restored/ --revision ${revision}`;
  t.match(await start('ops', `${restore} --delete-extra`).ended, {
    out: /200 created, 0 updated, 200 deleted/,
  });
  const mirroring = start('ops', mirror('ops', 'fit/from/', 'fit/to/'));
  let isOver = false;
  void mirroring.ended.then(() => {
    isOver = true;
  });
  await until(async () => isOver || (await valuesOf('fit/to/'))[0] !== '', { pause: nextPoll });
  mirroring.interrupt();
  await mirroring.ended;
  for (const prefix of ['fit/imported/', 'fit/restored/', 'fit/to/']) {
    t.strictSame(await valuesOf(prefix), KEYS.map(growing), prefix);
  }
});

t.test('a bulk command waits for a rate limit at each of its requests', async (t) => {
  const prefixes = ['each/imported/', 'each/restored/', 'each/to/'];
  const { id } = await root.grantLease(600);
  await root.put('each/from/a', 'new', { lease: id });
  await root.put('each/restored/a', 'new');
  const revision = await backUp();
  for (const prefix of prefixes) {
    await root.put(`${prefix}a`, 'old');
    // At a full quota, the command reads the keys to find out whether its writes add any.
    await root.setQuota(prefix, { hardKeys: 1 });
  }
  const restore = `backup restore-prefix ${target} --prefix each/restored/ --revision ${revision}`;
  const levels = { bytesPerSecond: 1 };
  const refill = async (): Promise<void> => {
    for (const prefix of prefixes) await root.setRateLimit({ prefix }, levels);
    await root.setRateLimit({ user: 'app' }, levels);
  };
  await refill();
  const commands = [
    start('ops', 'import', '{"key":"each/imported/a","value":"new"}'),
    start('ops', restore),
    start('ops', mirror('ops', 'each/from/', 'each/to/')),
    start('app', 'export --prefix each/from/'),
  ];
  const isDone = commands.map(() => false);
  for (const [at, { ended }] of commands.entries()) {
    void ended.then(() => isDone.fill(true, at, at + 1));
  }
  const mirrored = root.watch('each/to/a', { startRevision: revision + 4 });
  void mirrored[Symbol.asyncIterator]().next().then(commands[2]!.interrupt);
  // Each round admits one request, and ends once the next has been rejected and sent again.
  const counts = () => Promise.all([...prefixes, 'app'].map(exceededCount));
  while (isDone.includes(false)) {
    const before = await counts();
    const isOver = (count: number, at: number): boolean => isDone[at] || count >= before[at]! + 2;
    await until(async () => (await counts()).every(isOver), { pause: nextPoll });
    await refill();
  }
  await mirrored.close();
  for (const prefix of prefixes) await root.deleteRateLimit({ prefix });
  await root.deleteRateLimit({ user: 'app' });
  t.match(await Promise.all(commands.map(({ ended }) => ended)), [
    { exitCode: 0 },
    { exitCode: 0 },
    { exitCode: 130, err: /^(?!.*source)/s },
    { exitCode: 0, out: '"ttl":600' },
  ]);
  for (const prefix of prefixes) t.equal(`${(await read(prefix))[0]?.value}`, 'new', prefix);
});

t.test('bulk commands adapt to low limits on transactions', async (t) => {
  const [port] = await freePorts(1);
  const small = await createCluster(t, { size: 1, attributes: { 0: `client=${port}` } });
  const node = await small.start(0, ['--max-txn-ops=13', '--max-request-bytes=4KiB']);
  await node.logged('gateway started');
  const [from, to] = [await startOneNode(t), small.client()];
  const startOnSmall = (line: string, input = ''): RunningCommand => {
    const command = startCommand(line.split(' '), { KVORUM_ENDPOINTS: node.endpoint });
    command.input.end(input);
    return command;
  };
  const valuesOf = async (prefix: string) =>
    (await to.range(prefix, { prefix: true })).kvs.map(({ value }) => `${value}`);
  const puts = (prefix: string, count: number) => ({
    then: KEYS.slice(0, count).map((key) => ({ put: prefix + key, value: 'v' })),
  });
  /** The first keys exceed the operations of a transaction, and the last ones its bytes. */
  const contentOf = (key: string): string => (key < '180' ? 'v' : 'v'.repeat(1_500));

  await from.client.txn(puts('nested/', 30));
  await from.client.delete('nested/', { prefix: true });
  const migration = await from.run(`migrate --to 127.0.0.1:${port} --until-equal`);
  t.match(migration, { exitCode: 0 }, 'migrate');

  const tooLarge = `${records('none/')}\n{"key":"none/z","value":"${'v'.repeat(5_000)}"}`;
  t.match(await startOnSmall('import', tooLarge).ended, { err: /line 201: .*too large/ });
  t.strictSame(await valuesOf('none/'), [], 'nothing is written if one pair cannot be');
  const imported = await startOnSmall('import', records('imported/', contentOf)).ended;
  t.match(imported, { exitCode: 0, err: 'imported 200 keys' });
  t.strictSame(await valuesOf('imported/'), KEYS.map(contentOf), 'import');

  await putAll('low/', contentOf);
  const restore = `backup restore-prefix ${target} --prefix low/ --revision ${await backUp()}`;
  t.match(await startOnSmall(restore).ended, { exitCode: 0 });
  t.strictSame(await valuesOf('low/'), KEYS.map(contentOf), 'restore-prefix');

  await Promise.all(KEYS.map((key) => from.client.put(`m/copied/${key}`, contentOf(key))));
  const mirroring = from.start(`make-mirror --prefix m/ ${node.endpoint}`);
  const mirrored = (prefix: string, count: number) =>
    Promise.race([
      mirroring.ended.then(({ err }) => Promise.reject(new Error(err))),
      until(async () => (await valuesOf(prefix)).length === count, { pause: nextPoll }),
    ]);
  await mirrored('m/copied/', KEYS.length);
  await from.client.txn(puts('m/split/', 40));
  await from.client.txn(puts('m/whole/', 13));
  await mirrored('m/whole/', 13);
  t.equal((await valuesOf('m/split/')).length, 40);
  const { kvs } = await to.range('m/whole/', { prefix: true });
  t.equal(new Set(kvs.map((kv) => kv.modRevision)).size, 1, 'a revision that fits stays whole');
  mirroring.interrupt();
  await mirroring.ended;
});
