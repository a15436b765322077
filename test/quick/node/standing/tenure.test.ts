/** For how long a cluster has kept working, and how old its history is. */

import t from 'tap';
import { NO_NODE, TICK_MS } from '../../../../include/node.ts';
import { TenureClock } from '../../../../src/node/standing/tenure.ts';
import { openStandingFiles } from '../../../../src/node/start/standing-files.ts';
import { PLAIN_INTRODUCTION } from '../../../support/rpc/introduction.ts';

const HOUR_MS = 3_600_000;
const ANCESTORS = [{ history: 7, index: 9 }];

/** Starts a sole voter with an election timeout of one second, on the given files. */
function start(texts = new Map(), bornId = 0n) {
  const writes = [];
  const files = {
    path: '',
    read: (name) => texts.get(name),
    write: (name, text) => writes.push(name) && texts.set(name, text),
  };
  const directory = { ...openStandingFiles(files), bornId };
  const configuration = { voters: [0], outgoing: [] };
  const raft = {
    id: 0,
    leader: NO_NODE,
    configuration,
    settings: { electionTicks: 1_000 / TICK_MS },
  };
  let nowMs = 5_000;
  const tenure = new TenureClock({
    raft,
    directory,
    transport: { peers: () => [] },
    clock: { nowMs: () => nowMs },
  });
  const pass = (ms, state) => {
    raft.leader = state === 'working' ? 0 : NO_NODE;
    for (const endMs = nowMs + ms; nowMs < endMs;) {
      nowMs += 100;
      tenure.tick(nowMs, state === 'held back');
    }
  };
  const freeze = (ms) => {
    nowMs += ms;
  };
  return { tenure, directory, pass, freeze, writes };
}

function restoredFiles(origin = 'restored') {
  const texts = new Map();
  start(texts).directory.saveHistory({ origin, ageMs: 0 }, ANCESTORS);
  return texts;
}

function peerWith(tenure) {
  const evidence = { ...PLAIN_INTRODUCTION.evidence, ancestors: ANCESTORS };
  return { ...PLAIN_INTRODUCTION, evidence, tenure };
}

t.test('an election does not end the work of a cluster, but ten timeouts do', async (t) => {
  const { tenure, pass } = start();
  pass(60_000, 'working');
  pass(9_000, 'down');
  pass(1_000, 'working');
  t.equal(tenure.current.workedMs, 70_000);
  pass(10_100, 'down');
  t.equal(tenure.current.workedMs, 0);
  pass(1_000, 'working');
  t.equal(tenure.current.workedMs, 1_000);
});

t.test('a cluster whose processes were frozen has been down', async (t) => {
  const { tenure, pass, freeze } = start();
  pass(60_000, 'working');
  freeze(HOUR_MS);
  t.equal(tenure.current.workedMs, 0);
  pass(1_000, 'working');
  t.equal(tenure.current.workedMs, 1_000);
});

t.test('a wiped member that catches up slowly still learns its ancestors', async (t) => {
  const { tenure, directory, pass } = start(new Map(), 3n);
  pass(60_000, 'working');
  tenure.learn(peerWith({ origin: 'forced', workedMs: 0, ageMs: 9 }));
  t.strictSame([tenure.current.origin, directory.ancestors()], ['forced', ANCESTORS]);
});

t.test('a restarted member learns the duration, and forgets it without a majority', async (t) => {
  const { tenure, pass } = start();
  tenure.learn(peerWith({ origin: 'bootstrapped', workedMs: HOUR_MS, ageMs: HOUR_MS }));
  tenure.learn(peerWith({ origin: 'bootstrapped', workedMs: 5, ageMs: 5 }));
  pass(1_000, 'working');
  t.equal(tenure.current.workedMs, HOUR_MS + 1_000);
  pass(10_100, 'down');
  t.equal(tenure.current.workedMs, 0);
});

t.test('a restored history keeps most of its age across a restart, with few writes', async (t) => {
  const texts = restoredFiles();
  const { pass, writes } = start(texts);
  pass(24 * HOUR_MS, 'working');
  t.ok(writes.length < 30, `${writes.length} writes`);
  const { ageMs } = start(texts).tenure.current;
  t.ok(ageMs >= 16 * HOUR_MS && ageMs <= 24 * HOUR_MS, `${ageMs} ms`);
});

t.test('a restore must serve for as long as it has waited before it has an age', async (t) => {
  const texts = restoredFiles();
  start(texts).pass(3 * HOUR_MS, 'held back');
  const { tenure, pass } = start(texts);
  pass(1.9 * HOUR_MS, 'working');
  t.equal(tenure.current.ageMs, 0);
  pass(1.2 * HOUR_MS, 'working');
  t.ok(tenure.current.ageMs > 0);
});

t.test('an added member records the origin and the ancestors of its peers', async (t) => {
  const texts = new Map();
  start(texts).tenure.learn(peerWith({ origin: 'auto-restored', workedMs: 0, ageMs: 9 }));
  const { tenure, directory } = start(texts, 3n);
  t.strictSame(tenure.current, { origin: 'auto-restored', workedMs: 0, ageMs: 9 });
  t.strictSame(directory.ancestors(), ANCESTORS);
});

t.test('the origin of older data follows from its files', async (t) => {
  const ancestors = ['ancestors', 'format 1\nhistory 000000000007 index 9\n'];
  const [manual, automatic] = [
    ['manual', ''],
    ['origin', 'restored automatically\n'],
  ];
  const outdated = ['history', 'format 1\norigin restored\nafter 000000000005\nage 7\n'];
  for (const [texts, bornId, origin] of [
    [[], 0n, 'bootstrapped'],
    [[ancestors, manual], 0n, 'forced'],
    [[ancestors, manual, outdated], 0n, 'forced'],
    [[ancestors, manual], 3n, 'restored'],
    [[], 3n, 'restored'],
    [[ancestors, automatic], 3n, 'auto-restored'],
    [[ancestors, automatic, manual], 3n, 'restored'],
  ]) {
    const { current } = start(new Map(texts), bornId).tenure;
    t.strictSame(current, { origin, workedMs: 0, ageMs: 0 }, texts.map(([name]) => name).join());
  }
});
