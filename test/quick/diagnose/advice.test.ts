/** The advice as a function of the facts. */

import { execFileSync } from 'node:child_process';
import t from 'tap';
import { type Configuration, ConflictKind, MemberGoal } from '../../../include/node.ts';
import { createRandom } from '../../../src/base/random.ts';
import { shellLine } from '../../../src/base/shell-word.ts';
import { formatReport } from '../../../src/commands/maintenance/diagnose/format-report.ts';
import { type Advice, diagnose } from '../../../src/diagnose/advice.ts';
import { BLANK_SOURCE, type Caller, type Source } from '../../../src/diagnose/facts.ts';
import { WAITS } from '../../../src/node/standing/waits.ts';

const CALLER: Caller = {
  conf: undefined,
  paths: [],
  clientFlags: [],
  backupFlags: [],
  scheme: 'http',
  asideName: 'set-aside-NOW',
};

const [FIRST, SECOND] = ['00000000000a', '00000000000b'];

function configurationOf(voters: readonly number[], nextId = 3): Configuration {
  const members = voters.map((id) => {
    const place = { address: `host-${id}`, port: 7001, clientPort: undefined };
    return { id, name: `node-${id}`, ...place, goal: MemberGoal.Voter };
  });
  return { voters, outgoing: [], learners: [], roster: { nextId, members } };
}

function directory(nodeId: number, lastIndex: number, more: Partial<Source> = {}): Source {
  const dataDir = `/data/${nodeId}`;
  return {
    ...BLANK_SOURCE,
    kind: 'directory',
    location: dataDir,
    home: { dataDir, nodeDir: dataDir, launcher: 'serve' },
    clusterId: '00000000000000c1',
    history: FIRST,
    nodeId,
    configuration: configurationOf([0, 1, 2]),
    lastIndex,
    lastTerm: 2,
    commitIndex: lastIndex,
    revision: lastIndex,
    hasData: lastIndex > 0,
    ...more,
  };
}

function member(nodeId: number, lastIndex: number, leader?: number, more: Partial<Source> = {}) {
  const running = { role: 'follower', leader, version: '0.4.0', alarms: [] };
  const location = `host-${nodeId}:7001`;
  return directory(nodeId, lastIndex, {
    kind: 'member',
    location,
    isInUse: true,
    running,
    ...more,
  });
}

function backup(lastIndex: number, more: Partial<Source> = {}): Source {
  const own = { nodeId: undefined, configuration: undefined, home: undefined, lastTerm: undefined };
  return directory(0, lastIndex, {
    ...own,
    kind: 'backup',
    location: '/b',
    timeline: `${FIRST}-1`,
    ...more,
  });
}

const advise = (...sources: Source[]): Advice =>
  diagnose({ sources, unreadable: [], caller: CALLER }).advice;
const actionsOf = ({ options }: Advice): string[] => options.map(({ action }) => action);
const commandsOf = ({ options }: Advice): string =>
  options.flatMap(({ steps }) => steps.flatMap(({ commands }) => commands)).join('\n');

t.test('a cluster with a leader is never forced, whatever is unseen', async (t) => {
  t.match(advise(member(0, 9, 0), member(1, 9, 0), member(2, 8, 0)), { verdict: 'healthy' });
  const advice = advise(member(0, 9, 0));
  t.match(advice, { verdict: 'degraded', unseen: [{ id: 1 }, { id: 2 }] });
  t.strictSame(actionsOf(advice), ['inspect']);
});

t.test('a member that runs without the leader keeps the cluster from being healthy', async (t) => {
  const advice = advise(member(0, 9, 0), member(1, 9, 0), member(2, 8));
  t.match(advice, { verdict: 'degraded', options: [{ title: /^Wait for member 2/ }] });
});

t.test("a voter with another log does not count for its leader's majority", async (t) => {
  const wait = { kind: 'log', ...WAITS.log };
  const other = member(1, 7, 0, { running: { ...member(1, 7, 0).running!, wait } });
  const alone = advise(member(0, 9, 0), other, directory(2, 0));
  t.match(alone, { verdict: 'conflict', options: [{ title: /from member 0$/, loses: /host-1/ }] });
  t.strictSame(actionsOf(alone), ['force', 'force']);
  t.strictSame(actionsOf(advise(member(0, 9, 0), other, member(2, 9, 0))), ['start', 'force']);
});

t.test('a backup of the history that has superseded a member comes first', async (t) => {
  const conflict = { kind: ConflictKind.Superseded, peer: 0, history: SECOND };
  const successor = backup(7, { history: SECOND, timeline: `${SECOND}-1` });
  const advice = advise(directory(1, 9, { conflict }), directory(2, 9), successor);
  t.strictSame(actionsOf(advice), ['inspect', 'restore', 'start']);
});

t.test(
  'removed members that were rolled back do not lead the cluster that removed them',
  async (t) => {
    const later = { configuration: configurationOf([3, 4, 5], 6), lastTerm: 4 };
    const survivor = member(4, 65, undefined, later);
    const { verdict, options } = advise(member(0, 38, 0), member(2, 38, 0), survivor);
    t.equal(verdict, 'conflict');
    t.match(options.at(-1), { action: 'force', title: /member 4$/, loses: /host-0:7001, host-2/ });
  },
);

t.test('the followers of a rolled-back leader belong to its history', async (t) => {
  const later = { configuration: configurationOf([3, 4, 5], 6), lastTerm: 4 };
  const cluster = [3, 4, 5].map((id) => member(id, 64, 3, later));
  const returned = [member(0, 32, 0), directory(1, 16), member(2, 32, 0)];
  for (const order of [returned, returned.toReversed()]) {
    const facts = { sources: [...cluster, ...order], unreadable: [], caller: CALLER };
    const ids = diagnose(facts).histories.map(({ sources }) => sources.map(({ nodeId }) => nodeId));
    t.strictSame(ids.map((each) => each.join()).sort(), ['0,2,1', '3,4,5']);
  }
});

t.test('an intact majority that runs without a leader is not forced either', async (t) => {
  t.strictSame(actionsOf(advise(member(0, 9), member(1, 9), member(2, 9))), ['inspect']);
});

t.test('a later term beats a longer log', async (t) => {
  const configuration = configurationOf([0, 1, 2, 3, 4], 5);
  const longer = directory(0, 20, { configuration, commitIndex: 8 });
  const advice = advise(longer, directory(1, 10, { configuration, lastTerm: 3 }));
  t.match(advice.options, [{ action: 'inspect' }, { title: /from member 1$/, loses: /index 10/ }]);
});

t.test('a joint configuration needs a majority of both halves', async (t) => {
  const all = configurationOf([0, 1, 2, 3, 4], 5);
  const configuration = { ...all, voters: [0, 1, 2], outgoing: [2, 3, 4] };
  const verdictOf = (...ids: number[]) =>
    advise(...ids.map((id) => directory(id, 9, { configuration }))).verdict;
  t.equal(verdictOf(0, 1, 2), 'no-quorum');
  t.equal(verdictOf(0, 2, 3), 'stopped');
});

t.test('only a directory that lacks entries is forced with --accept-data-loss', async (t) => {
  t.notMatch(commandsOf(advise(directory(0, 9))), '--accept-data-loss');
  t.match(commandsOf(advise(directory(0, 9, { walFault: 'lost' }))), '--accept-data-loss');
});

t.test(
  'a force and a restore skip revisions by default, and a force can be repeated',
  async (t) => {
    t.notMatch(commandsOf(advise(directory(0, 9))), /bump|force-used/);
    const forced = directory(0, 9, { ancestors: [{ history: SECOND, index: 5 }] });
    t.match(commandsOf(advise(forced)), /rm -f \/data\/0\/force-used\s.* --force-new-cluster$/m);
    const snapshot: Source = { ...BLANK_SOURCE, kind: 'snapshot', location: '/s', hasData: true };
    t.match(commandsOf(advise(snapshot)), /snapshot restore \/s --data-dir \S+$/m);
  },
);

t.test('a corrupt store is never forced, and its further commits are named', async (t) => {
  const advice = advise(directory(0, 9), directory(1, 12, { storeFault: 'corrupt' }));
  t.match(advice.options[1], { title: /from member 0$/, loses: /\/data\/1 shows commits.* 12/ });
});

t.test('a backup is restored only if it is ahead of every directory', async (t) => {
  t.strictSame(actionsOf(advise(directory(0, 9), backup(9))), ['inspect', 'force']);
  t.strictSame(actionsOf(advise(directory(0, 9), backup(10))), ['inspect', 'restore', 'force']);
  const rolledBack = advise(directory(0, 9), directory(1, 9), directory(2, 9), backup(10));
  t.strictSame(actionsOf(rolledBack), ['restore', 'start']);
  t.match(rolledBack, { verdict: 'conflict', options: [{}, { loses: /\/b shows commits.* 10/ }] });
});

const successor = (more: Partial<Source> = {}): Source =>
  backup(12, {
    history: SECOND,
    timeline: `${SECOND}-1`,
    ancestors: [{ history: FIRST, index: undefined }],
    replaces: [`${FIRST}-1`],
    ...more,
  });

t.test('the backup of a later history comes before an intact old majority', async (t) => {
  const advice = advise(directory(1, 20), directory(2, 20), backup(20), successor());
  t.strictSame(actionsOf(advice), ['inspect', 'restore', 'start']);
  t.match(advice.summary, /History B is the latest/);
  t.match(advice.options[2]!.loses, /only history B has.*kept in \/b/);
});

t.test('a cluster that ran again after its successor may be started or replaced', async (t) => {
  const all = [0, 1, 2].map((id) => directory(id, 9));
  t.match(advise(...all, backup(9), successor({ replaces: [] })), {
    verdict: 'conflict',
    summary: /cannot tell.*--timeline/,
    options: [{ action: 'start', loses: /history B/ }, { action: 'restore' }],
  });
});

t.test('of two timelines of one history, the one that ran last is restored', async (t) => {
  const later = { timeline: `${FIRST}-7`, replaces: [`${FIRST}-1`], isForked: true };
  const sources = [backup(50, { isForked: true }), backup(10, later)];
  const advice = advise(...sources);
  t.match(commandsOf(advice), /--point 00000000000a-7@10/);
  t.match(advice.options, [{ action: 'restore', loses: /index 50/ }]);
  const running = [0, 1, 2].map((id) => member(id, 11, 0));
  t.match(advise(...running, ...sources), { verdict: 'healthy', summary: /index 50/ });
});

t.test('a start loses nothing only if every source proves it', async (t) => {
  const voters = [directory(0, 5), directory(1, 5)];
  const lossWith = (source: Source) =>
    advise(...voters, source).options.find(({ action }) => action === 'start')!.loses;
  t.equal(lossWith(directory(2, 4)), '');
  t.equal(lossWith(backup(5)), '');
  t.match(lossWith(directory(2, 25, { walFault: 'lost' })), /\/data\/2 shows commits.* 25/);
  const unknown = { kind: 'snapshot', clusterId: '', history: '', timeline: '' } as const;
  t.match(lossWith(backup(0, { ...unknown, hasData: true })), /kept in \/b/);
});

t.test('a rolled-back majority is not started beside the voter that is ahead', async (t) => {
  const advice = advise(directory(0, 9), directory(1, 9), directory(2, 27));
  t.strictSame(
    advice.options.map(({ title }) => title),
    ['Force a new cluster from member 2'],
  );
  t.match(advise(directory(0, 9), directory(2, 27)).options[0], { action: 'start', loses: /^$/ });
});

t.test('a majority that has lost a change of the members is not started', async (t) => {
  const voters = [0, 1, 2].map((id) => directory(id, 5));
  const configuration = { ...configurationOf([0, 1, 2, 3], 4), voters: [0, 1, 2], learners: [3] };
  const added = (more: Partial<Source>) => directory(3, 7, { configuration, ...more });
  t.strictSame(actionsOf(advise(...voters, added({ commitIndex: 0 }))), ['force']);
  t.strictSame(actionsOf(advise(...voters, added({ walFault: 'lost' }))), ['force']);
  t.strictSame(actionsOf(advise(...voters, added({}), backup(30))), ['restore']);
});

t.test('a later log that lacks a member or a promotion is another branch', async (t) => {
  const later = { lastTerm: 3, commitIndex: 5 };
  const sole = (configuration: Configuration) => directory(0, 24, { ...later, configuration });
  const branchesOf = (...sources: Source[]) =>
    diagnose({ sources, unreadable: [], caller: CALLER }).histories.length;
  const voter = directory(2, 25, { commitIndex: 5 });
  const snapshot = { ...sole(configurationOf([0], 1)), kind: 'snapshot', nodeId: undefined };
  t.equal(branchesOf(snapshot, voter), 2);
  const learning = { ...configurationOf([0, 1, 2]), voters: [0], learners: [1, 2] };
  t.equal(branchesOf(sole(learning), voter), 2);
  t.equal(branchesOf(sole(configurationOf([0])), voter), 1, 'unless it has removed them');
});

t.test('an empty directory of another cluster is set aside before it starts', async (t) => {
  const empty = { history: '', configuration: configurationOf([0, 1, 2]) };
  const commandsWith = (clusterId: string) =>
    commandsOf(advise(member(0, 9, 0), member(1, 9, 0), directory(2, 0, { ...empty, clusterId })));
  t.notMatch(commandsWith('00000000000000c1'), 'set-aside-NOW');
  t.match(commandsWith('00000000000000c2'), 'set-aside-NOW');
});

t.test('a forced copy does not come before the cluster that went on without it', async (t) => {
  const forced = { history: SECOND, ancestors: [{ history: FIRST, index: 9 }] };
  const copy = directory(2, 30, { ...forced, location: '/c', configuration: configurationOf([2]) });
  const keptFirst = (...ids: number[]) =>
    advise(...ids.map((id) => directory(id, 12)), copy).options.find(({ keeps }) => keeps)!.keeps;
  t.equal(keptFirst(0, 1, 2), 'A');
  t.equal(keptFirst(0, 1), 'B', 'unless it is that member itself');
});

t.test('a restored minority does not come before the majority that stopped it', async (t) => {
  const ancestors = [{ history: FIRST, index: 9 }];
  const restored = { history: SECOND, clusterId: '00000000000000c2', ancestors };
  const configuration = configurationOf([0, 1, 2, 3, 4], 5);
  const old = [2, 3, 4].map((id) => member(id, 12, 2, { configuration }));
  const keptFirst = (conflict: Source['conflict']): string | undefined => {
    const pair = [0, 1].map((id) => directory(id, 30, { ...restored, conflict }));
    const facts = { sources: [...pair, ...old], unreadable: [], caller: CALLER };
    const { histories, advice } = diagnose(facts);
    const { keeps } = advice.options.find((option) => option.keeps)!;
    return histories.find(({ name }) => name === keeps)?.id;
  };
  t.equal(keptFirst({ kind: ConflictKind.Rival, peer: 3, history: FIRST }), FIRST);
  t.equal(keptFirst(undefined), SECOND, 'a manual restore does not stop, and remains the latest');
});

t.test('a restore that has not begun does not come before a cluster that serves', async (t) => {
  const restored = { clusterId: '00000000000000c2', ancestors: [{ history: FIRST, index: 9 }] };
  const idle = { ...restored, history: '' };
  const wait = { kind: 'majority', reason: '', remedy: '' };
  const running = { ...member(2, 9).running, wait };
  const keptFirst = (...sources: Source[]): string | undefined => {
    const { histories, advice } = diagnose({ sources, unreadable: [], caller: CALLER });
    const { keeps } = advice.options.find((option) => option.keeps)!;
    return histories.find(({ name }) => name === keeps)?.id;
  };
  const serving = [0, 1].map((id) => member(id, 30, 0));
  t.equal(keptFirst(...serving, member(2, 9, undefined, { ...idle, running })), FIRST);
  t.equal(keptFirst(...serving, directory(2, 9, idle)), FIRST, 'a stopped one');
  const tried = member(2, 12, undefined, { ...restored, history: SECOND, running });
  t.equal(keptFirst(...serving, tried), FIRST, 'one that waits after a trial');
  const stopped = [0, 1].map((id) => directory(id, 30));
  t.equal(keptFirst(...stopped, directory(2, 9, idle)), '', 'but before one that was stopped');
});

t.test('unseen members are started only beside a running one with the data', async (t) => {
  const textsOf = (...sources: Source[]) =>
    advise(...sources)
      .options[0]!.steps.map(({ text }) => text)
      .join();
  t.match(textsOf(member(0, 9)), /Start members 1 and 2/);
  t.notMatch(textsOf(directory(0, 9)), /Start/);
  t.notMatch(textsOf(member(0, 9), backup(12)), /Start/);
});

t.test("a force and a restore keep each member's role, zone and priority", async (t) => {
  const plain = configurationOf([0, 1, 2, 3], 4);
  const [first, ...rest] = plain.roster!.members;
  const standby = { ...rest.pop(), goal: MemberGoal.Learner, zone: 'west', leaderPriority: 0 };
  const roster = { nextId: 4, members: [{ ...first, zone: 'east' }, ...rest, standby] };
  const configuration = { ...plain, voters: [0, 1, 2], learners: [3], roster };
  const sources = [3, 0].map((id) => directory(id, 9, { configuration }));
  const [, restore, force] = advise(...sources, backup(10)).options;
  t.match(force!.title, /from member 0$/, 'a voter is preferred');
  for (const option of [restore, force]) {
    const commands = commandsOf({ options: [option] });
    t.match(commands, /--zone east --data-dir \/data\/0$/m);
    t.match(commands, /member add node-3 \S+ \S+ --learner/);
    t.match(commands, /--learner --zone west --leader-priority 0 --data-dir \/data\/3$/m);
  }
  t.match(advise(sources[0]!).options[1]!.steps.at(-1)!.text, /learner on host-3 is now a voter/);
});

t.test('a restore keeps the number of voters, or says that it may not', async (t) => {
  const configuration = configurationOf([0, 1, 2, 3, 4], 5);
  const titleOf = (...ids: number[]): string | undefined => {
    const { options } = advise(...ids.map((id) => directory(id, 9, { configuration })), backup(10));
    return options.find(({ action }) => action === 'restore')?.title;
  };
  t.equal(titleOf(0, 1, 2, 3, 4), 'Restore /b');
  t.equal(titleOf(0, 1, 2), 'Restore /b, with 3 voters instead of 5');
  t.equal(titleOf(), 'Restore /b, with 1 voter; no source shows how many the cluster had');
});

t.test('a superseded directory is a rival only if it went on after the force', async (t) => {
  const ancestors = [{ history: FIRST, index: 9 }];
  const forced = member(0, 12, 0, {
    history: SECOND,
    ancestors,
    configuration: configurationOf([0]),
  });
  t.match(advise(forced, directory(1, 9)), { verdict: 'degraded', options: [{ loses: /^$/ }] });
  const advice = advise(forced, directory(1, 10), directory(2, 10));
  t.match(advice, { verdict: 'conflict', options: [{ loses: /after index 9/ }, { keeps: 'B' }] });
});

t.test('members that differ in revision at one index are two histories', async (t) => {
  const odd = directory(2, 9, { revision: 1_000_000_009 });
  t.equal(advise(directory(0, 9), directory(1, 9), odd).verdict, 'conflict');
});

t.test('conflict markers are cleared only after all members of the history stop', async (t) => {
  const conflict = { kind: ConflictKind.Rival, peer: 2, history: SECOND };
  const rival = member(2, 5, undefined, { history: SECOND });
  const { options } = advise(member(0, 9, undefined, { conflict }), member(1, 9), rival);
  const [stop, ...rest] = options[0]!.steps;
  t.match(stop, { action: 'stop', endpoints: { length: 3 } });
  t.strictSame(
    rest.flatMap(({ commands }) => commands).filter((command) => command.startsWith('rm')),
    ['rm -f /data/0/conflict', 'rm -f /data/1/conflict'],
  );
});

t.test('unrelated clusters get no advice', async (t) => {
  const configuration = configurationOf([7], 8);
  const other = directory(7, 9, { clusterId: '00000000000000c2', history: SECOND, configuration });
  t.match(advise(directory(0, 9), other), { verdict: 'unknown', options: { length: 0 } });
});

t.test('for any facts, no command deletes data and every loss is stated', async (t) => {
  const { below } = createRandom(1);
  const pick = <T>(...all: T[]): T => all[below(all.length)]!;
  const problems: string[] = [];
  for (let round = 0; round < 2_000; round += 1) {
    const sources = Array.from({ length: below(5) }, () => {
      const kind = pick(...Object.values(ConflictKind));
      const more = {
        history: pick(FIRST, FIRST, SECOND, ''),
        ancestors: pick([], [], [{ history: pick(FIRST, SECOND), index: below(9) }]),
        lastTerm: pick(2, 2, 3, undefined),
        configuration: pick(configurationOf([0, 1, 2]), configurationOf([0], 1), undefined),
        conflict: pick(undefined, undefined, { kind, peer: 1, history: SECOND }),
        walFault: pick('', '', 'lost'),
        storeFault: pick('', '', '', 'corrupt'),
      };
      const [id, index] = [below(4), below(9)];
      const copy = directory(id, index, { ...more, kind: 'set-aside' });
      const running = member(id, index, pick(0, undefined), more);
      return pick(directory(id, index, more), running, copy, backup(index + 1));
    });
    const facts = { sources, unreadable: [], caller: CALLER };
    const diagnosis = diagnose(facts);
    const { advice } = diagnosis;
    const isIrreversible = (action: string): boolean => action === 'force' || action === 'restore';
    const isWrong =
      /\brm (?!-f \S+\/(conflict|force-used)$)/m.test(commandsOf(advice)) ||
      advice.options.some(({ action, loses }) => isIrreversible(action) && loses === '') ||
      (advice.unseen.length > 0 && isIrreversible(advice.options[0]?.action ?? ''));
    const report = formatReport(facts, diagnosis, 100);
    if (isWrong || /undefined|NaN/.test(report)) problems.push(report);
  }
  t.strictSame(problems.slice(0, 1), []);
});

t.test('a shell reads back every word as it was', async (t) => {
  const words = ['', "it's", 'a b', '$HOME', '*', '~', '=ls', 'a\nb', '`id`', '\\', '[::1]:1', '!'];
  const printed = execFileSync('sh', ['-c', shellLine(['printf', '%s\\0', ...words])]);
  t.strictSame(printed.toString().split('\0').slice(0, -1), words);
});

t.test('of two timelines that ran at the same time, the report says when each ended', async (t) => {
  const abandoned = backup(5, {
    ...{ history: SECOND, timeline: `${SECOND}-1`, clusterId: '00000000000000c2' },
    ...{ ancestors: [{ history: FIRST, index: undefined }], revision: 1e9, currentMs: 1_000 },
  });
  const facts = { sources: [abandoned, backup(9, { currentMs: 60_000 })], unreadable: [] };
  const report = formatReport(facts, diagnose({ ...facts, caller: CALLER }), 100);
  t.match(report, 'revision 1000000000, current until 1970-01-01T00:00:01.000Z');
  t.match(report, 'revision 9, current until 1970-01-01T00:01:00.000Z');
});
