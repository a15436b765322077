/** Members on real ports whose directories are emptied, rolled back, forced or replaced. */

import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
} from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { AlarmAction, AlarmKind } from '../../../../include/kvstore.ts';
import {
  ConflictKind,
  FaultKind,
  FOUNDING_WAIT_MS,
  NO_INCARNATION,
  NO_NODE,
  Relation,
} from '../../../../include/node.ts';
import { ErrorCode, FrameType, MemberStepKind } from '../../../../include/rpc.ts';
import { createClient } from '../../../../src/client/create-client.ts';
import { createLmdbLocation, storeFileOf } from '../../../../src/kvstore/lmdb/store-directory.ts';
import { openStore } from '../../../../src/kvstore/store.ts';
import { healthProbe } from '../../../../src/model/health-probe.ts';
import { handleRead } from '../../../../src/node/admit/handlers.ts';
import { NO_FLOW_CONTROL } from '../../../../src/node/respond/responder.ts';
import { openDataDirectory } from '../../../../src/node/start/data-directory.ts';
import { GrowingCluster } from '../../../support/node/growing-cluster.ts';
import { until } from '../../../support/wait.ts';

t.setTimeout(280_000);

const ALL = [0, 1, 2];
const FORCE = { forcesNewCluster: true };

/** A machine whose directory passes for one that was used without incarnations. */
const UPGRADED = {
  openDirectory: async (options) => {
    const directory = await openDataDirectory(options);
    const saveIncarnation = (own) => directory.saveIncarnation({ ...own, isUpgraded: true });
    return { ...directory, saveIncarnation };
  },
};

const memberOf = (cluster, id) => cluster.nodes.get(id).member;
const wipe = (cluster, id) => rmSync(cluster.directoryOf(id), { recursive: true });
const read = async (cluster, id, key) => (await cluster.client([id]).get(key))?.value.toString();

async function stop(cluster, ...ids) {
  for (const id of ids) await cluster.stopNode(id);
}

/** Waits until the members have applied the admission of every directory. */
function untilAdmitted(cluster, ids) {
  const admits = (
    { store },
    {
      raft,
      cluster: {
        standing: { own },
      },
    },
  ) =>
    !own.isRejoining &&
    store
      .applied()
      .configuration.incarnations?.members.some(
        (each) => each.id === raft.id && each.incarnation === own.incarnation && each.isAdmitted,
      );
  const members = () => ids.map((id) => memberOf(cluster, id));
  return until(() => members().every((one) => members().every((other) => admits(one, other))));
}

/** Grows a cluster to three members that all hold k=old. */
async function grow(cluster) {
  const client = await cluster.growToThree();
  await client.put('k', 'old');
  for (const id of ALL) await read(cluster, id, 'k');
  await untilAdmitted(cluster, ALL);
  return cluster;
}

const startThree = async (t) => grow(await GrowingCluster.start(t, { electionMs: 500 }));

/** Sends a serializable read straight to a member. Returns its outcome, once there is one. */
function readLocally(member, body) {
  const outcome = {};
  const responder = {
    ...NO_FLOW_CONTROL,
    respond: (_, reply) => Object.assign(outcome, { reply }),
    reject: (_, code, detail) => Object.assign(outcome, { code, detail }),
  };
  handleRead(member, responder, 1, { type: FrameType.Range, body });
  return outcome;
}

t.test(
  'a wiped founder that took writes stops, also after a restart, and keeps them',
  async (t) => {
    const cluster = await startThree(t);
    await stop(cluster, ...ALL);
    wipe(cluster, 0);
    await cluster.startNode(0);
    await cluster.client([0]).put('k', 'second');
    const watch = cluster.client([0]).watch('k')[Symbol.asyncIterator]().next();
    watch.catch(() => {});
    await until(() => memberOf(cluster, 0).metrics.watchStreams === 1);

    for (const id of [1, 2]) await cluster.startNode(id);
    await until(() => memberOf(cluster, 0).cluster.standing.conflict !== undefined);
    t.match(memberOf(cluster, 0).cluster.standing.conflict, { kind: ConflictKind.Rival });
    await t.rejects(watch, { code: ErrorCode.CorruptCluster });
    t.equal(await read(cluster, 1, 'k'), 'old', 'the others keep serving');

    await stop(cluster, ...ALL);
    await cluster.startNode(0);
    await t.rejects(read(cluster, 0, 'k'), {
      code: ErrorCode.CorruptCluster,
      message: /has stopped, because node \d showed that another cluster/,
    });
    await stop(cluster, 0);
    rmSync(join(cluster.directoryOf(0), 'conflict'));
    await cluster.startNode(0);
    t.equal(await read(cluster, 0, 'k'), 'second', 'the operator may keep this history');
  },
);

t.test('a member that stops on a full disk records its conflict once there is space', async (t) => {
  const cluster = await startThree(t);
  const path = join(cluster.directoryOf(2), 'conflict');
  symlinkSync('/dev/full', `${path}.tmp`);
  memberOf(cluster, 2).cluster.standing.stop({ kind: ConflictKind.Rival, peer: 0, history: 1 });
  t.notOk(existsSync(path));
  rmSync(`${path}.tmp`);
  await until(() => existsSync(path));
});

t.test('a wiped founder that stored nothing gives up its cluster and rejoins', async (t) => {
  const cluster = await startThree(t);
  await stop(cluster, ...ALL);
  wipe(cluster, 0);
  await cluster.startNode(0);
  await untilAdmitted(cluster, [0]);
  for (const id of [1, 2]) await cluster.startNode(id);
  await until(() => memberOf(cluster, 0).store.revision() > 1);
  await untilAdmitted(cluster, ALL);
  t.equal(await read(cluster, 0, 'k'), 'old');
});

const foreignOf = (cluster, id) => memberOf(cluster, id).cluster.foreignNodes.list();
const conflictsOf = (cluster, ids) =>
  ids.flatMap((id) => memberOf(cluster, id).cluster.standing.conflict ?? []);

t.test('a second cluster on two of five members stops, and keeps its writes', async (t) => {
  const cluster = await startThree(t);
  for (const _ of [3, 4]) await cluster.addVoter(cluster.client(ALL));
  const [lost, intact] = [
    [0, 1],
    [2, 3, 4],
  ];
  await untilAdmitted(cluster, [...lost, ...intact]);
  await stop(cluster, ...lost, ...intact);
  for (const id of lost) wipe(cluster, id);
  await cluster.startNode(0);
  const client = cluster.client([0]);
  await client.addMember({ address: '127.0.0.1', port: cluster.ports.get(1) });
  await cluster.startNode(1);
  await until(() => memberOf(cluster, 0).raft.configuration.voters.length === 2);
  await client.put('k', 'second');
  await read(cluster, 1, 'k');

  for (const id of intact) await cluster.startNode(id);
  await until(() => conflictsOf(cluster, lost).length === 2);
  const { history } = memberOf(cluster, 2).cluster.standing;
  for (const conflict of conflictsOf(cluster, lost))
    t.match(conflict, { kind: ConflictKind.Rival, history });
  await cluster.client(intact).put('other', '');
  t.equal(await read(cluster, 2, 'k'), 'old');
  t.strictSame(conflictsOf(cluster, intact), []);
  for (const id of lost) t.equal(memberOf(cluster, id).store.revision(), 2, 'the write is kept');
});

t.test('a forgotten member with an unknown id is named, and stops no cluster', async (t) => {
  const cluster = await startThree(t);
  await stop(cluster, ...ALL);
  const [oldPort, oldDirectory] = [cluster.ports.get(2), `${cluster.directoryOf(2)}-old`];
  renameSync(cluster.directoryOf(2), oldDirectory);
  for (const id of [0, 1]) wipe(cluster, id);
  await cluster.startNode(0);
  await cluster.addVoter(cluster.client([0]));
  await cluster.client([0]).put('k', 'second');

  cluster.ports.set(2, oldPort);
  await cluster.startNode(2, { dataDir: oldDirectory });
  await until(() => foreignOf(cluster, 0).length > 0);
  const { history } = memberOf(cluster, 2).cluster.standing;
  t.match(foreignOf(cluster, 0), [{ id: 2, history, address: '127.0.0.1' }]);
  await cluster.client([1]).put('k', 'third');
  t.strictSame(conflictsOf(cluster, [0, 1]), []);
});

/** Forces a copy of member 2's directory as node 12, while the member itself goes on. */
async function forceCopy(cluster, more) {
  await stop(cluster, 2);
  cpSync(cluster.directoryOf(2), cluster.directoryOf(12), { recursive: true });
  await cluster.startNode(2);
  const place = { address: '127.0.0.1', port: await cluster.choosePort() };
  cluster.ports.set(12, place.port);
  await cluster.startNode(12, { id: 2, ...FORCE, ...more(place) });
  return cluster.client([12]);
}

t.test('a copy that still lists the original address stops no member, and grows', async (t) => {
  const cluster = await startThree(t);
  await forceCopy(cluster, (place) => ({ listeners: [place] }));
  // A member with listen URLs serves no client at them.
  const { openStream } = cluster.nodes.get(12)!;
  const copy = createClient({ endpoints: ['copy:1'], requestTimeoutMs: 30_000 }, { openStream });
  t.teardown(() => copy.close());
  const port = await cluster.choosePort();
  const { added } = await copy.addMember({ address: '127.0.0.1', port, isLearner: true });
  cluster.ports.set(added[0], port);
  const { member } = await cluster.startNode(added[0]);

  await until(() => foreignOf(cluster, 2).length > 0);
  const { history } = memberOf(cluster, 0).cluster.standing;
  await until(() => member.cluster.standing.ancestors.length > 0);
  t.match(member.cluster.standing.ancestors, [{ history }], 'an added member learns its descent');
  await cluster.client([2]).put('k', 'new');
  t.strictSame(conflictsOf(cluster, ALL), []);
  t.strictSame([...cluster.faults.keys()], []);
});

t.test('a copy that answers for a member that has never run stops no member', async (t) => {
  const cluster = await startThree(t);
  const copy = await forceCopy(cluster, (forcedPlace) => ({ forcedPlace }));
  const place = { address: '127.0.0.1', port: cluster.ports.get(12) };
  t.match((await copy.members()).members, [{ id: 2, ...place }], 'it lists its new address');

  await cluster.client(ALL).addMember({ ...place, isLearner: true });
  await until(() => ALL.every((id) => foreignOf(cluster, id).length > 0));
  await cluster.client(ALL).put('k', 'new');
  t.strictSame(conflictsOf(cluster, [...ALL, 12]), []);
  t.strictSame([...cluster.faults.keys()], []);
});

t.test('a force that cannot open its port reports that, and can be repeated', async (t) => {
  const cluster = await startThree(t);
  await stop(cluster, 2);
  const forcedPlace = { address: '127.0.0.1', port: cluster.ports.get(0) };
  await t.rejects(cluster.startNode(2, { ...FORCE, forcedPlace }), {
    code: ErrorCode.BadEndpoint,
    message: /repeat the force with --listen/,
  });
  const port = await cluster.choosePort();
  cluster.ports.set(2, port);
  await cluster.startNode(2, { ...FORCE, forcedPlace: { ...forcedPlace, port } });
  t.equal(await read(cluster, 2, 'k'), 'old');
});

t.test('a founder that is rolled back to before the cluster grew stops', async (t) => {
  const cluster = await GrowingCluster.start(t, { electionMs: 500 });
  await cluster.client().put('k', 'alone');
  await untilAdmitted(cluster, [0]);
  await stop(cluster, 0);
  const copy = `${cluster.directoryOf(0)}-copy`;
  cpSync(cluster.directoryOf(0), copy, { recursive: true });
  await cluster.startNode(0);
  await grow(cluster);
  await stop(cluster, 0);

  await cluster.startNode(0, { dataDir: copy });
  await until(() => memberOf(cluster, 0).cluster.standing.conflict !== undefined);
  t.match(memberOf(cluster, 0).cluster.standing.conflict, { kind: ConflictKind.RolledBack });
  await cluster.client([1, 2]).put('k', 'new');
  await stop(cluster, 0);
  await t.rejects(cluster.startNode(0, { ...FORCE, dataDir: copy }), {
    kind: FaultKind.ForceRefused,
  });
});

t.test('a wiped member holds local reads and watches until it has caught up', async (t) => {
  const cluster = await startThree(t);
  await stop(cluster, 0, 1);
  wipe(cluster, 0);
  await cluster.startNode(0, { foundingWaitMs: FOUNDING_WAIT_MS });
  const member = memberOf(cluster, 0);
  await until(() => member.cluster.standing.own.isRejoining);
  const request = { ...healthProbe(true), key: Buffer.from('k') };
  t.ok(readLocally(member, healthProbe(true)).reply, 'the liveness probe passes');
  const late = readLocally(member, request);
  await until(() => late.code !== undefined || late.reply !== undefined);
  t.match(late, { code: ErrorCode.NoLeader, detail: /has not caught up/ });

  const events = cluster.client([0]).watch('k')[Symbol.asyncIterator]();
  const first = events.next();
  await cluster.startNode(1);
  await until(() => member.metrics.watchStreams === 1);
  t.equal(readLocally(member, request).reply.body.revision, 2);
  await cluster.client([1, 2]).put('k', 'new');
  t.equal((await first).value.events[0].kv.value.toString(), 'new');
  await events.return();
});

t.test('a member that cannot record its readmission keeps running, and tries again', async (t) => {
  const cluster = await startThree(t);
  await stop(cluster, 1, 2);
  wipe(cluster, 2);
  await cluster.startNode(2, { hasRunBefore: true });
  // The file is written under this name first.
  const obstacle = join(cluster.directoryOf(2), 'incarnation.tmp');
  mkdirSync(obstacle);
  await cluster.startNode(1);
  const { standing } = memberOf(cluster, 2).cluster;
  const { options } = memberOf(cluster, 2);
  const { saveIncarnation } = options.directory;
  let attempts = 0;
  options.directory.saveIncarnation = (own) => {
    attempts += 1;
    saveIncarnation(own);
  };
  await until(() => attempts > 1 || cluster.faults.size > 0);
  t.strictSame([...cluster.faults.keys()], []);
  rmSync(obstacle, { recursive: true });
  await until(() => !standing.own.isRejoining);
});

t.test('a joining member with a term but no members is not taken for a founder', async (t) => {
  const cluster = await GrowingCluster.start(t, { electionMs: 500 });
  await untilAdmitted(cluster, [0]);
  const leader = memberOf(cluster, 0).cluster.incarnationGuard.introduce(1);
  cluster.ports.set(1, await cluster.choosePort());
  await cluster.startNode(1);
  const { raft } = memberOf(cluster, 1);
  const { incarnationGuard, standing } = memberOf(cluster, 1).cluster;
  // A restart between its first message and its first entry leaves it so, under a new incarnation.
  raft.term = 1;
  const evidence = { ...leader.evidence, relation: Relation.Listed };
  incarnationGuard.handleIntroduction(0, { ...leader, evidence, recorded: 9 }, true);
  t.ok(standing.own.isRejoining);
  t.notOk(raft.isDiverged);
});

t.test('a removal does not rely on a voter that has stored nothing', async (t) => {
  const cluster = await startThree(t);
  const leader = await cluster.leader();
  const [empty, removed] = ALL.filter((id) => id !== leader);
  const { raft } = memberOf(cluster, leader);
  const { incarnationGuard, membership } = memberOf(cluster, leader).cluster;
  const shown = memberOf(cluster, empty).cluster.incarnationGuard.introduce(leader);
  const evidence = { ...shown.evidence, commitIndex: 0 };
  incarnationGuard.handleIntroduction(empty, { ...shown, cluster: NO_INCARNATION, evidence }, true);
  const progress = raft.progress.get(empty);
  const { match } = progress;
  progress.match = 0;
  const codes = [];
  const responder = { ...NO_FLOW_CONTROL, reject: (_, code) => codes.push(code) };
  const steps = [{ kind: MemberStepKind.Remove, id: removed }];
  membership.change(responder, 1, { steps, force: false });
  progress.match = match;
  t.strictSame(codes, [ErrorCode.NotEnoughStarted]);
});

t.test('the alarm of a store ends with it', async (t) => {
  const cluster = await startThree(t);
  const leader = await cluster.leader();
  const victim = leader === 2 ? 1 : 2;
  await stop(cluster, victim);
  const { proposer } = memberOf(cluster, leader).writes;
  const { store, metrics } = memberOf(cluster, leader);
  const body = { nodeId: victim, kind: AlarmKind.NoSpace, action: AlarmAction.Raise };
  proposer.propose({ type: FrameType.AlarmSet, body });
  await until(() => store.alarms().length === 1);
  wipe(cluster, victim);
  await cluster.startNode(victim, { hasRunBefore: true });
  await untilAdmitted(cluster, ALL);
  t.strictSame(store.alarms(), []);
  t.equal(metrics.membersRepaired, 0);
});

t.test('a member that lost its WAL keeps its store, and is readmitted', async (t) => {
  const cluster = await startThree(t);
  const { incarnation } = memberOf(cluster, 2).cluster.standing.own;
  await stop(cluster, ...ALL);
  rmSync(join(cluster.directoryOf(2), 'wal'), { recursive: true });
  await cluster.startNode(2);
  const { store } = memberOf(cluster, 2);
  const { standing } = memberOf(cluster, 2).cluster;
  t.equal(store.revision(), 2);
  t.ok(standing.own.isRejoining && standing.own.incarnation !== incarnation);
  t.notMatch(readdirSync(cluster.directoryOf(2)).join(), 'set-aside');
  for (const id of [0, 1]) await cluster.startNode(id);
  await untilAdmitted(cluster, ALL);
});

for (const hasRestarted of [false, true]) {
  const when = hasRestarted ? 'after a plain start' : 'at once';
  t.test(`a store without its WAL is forced ${when}, if the loss is accepted`, async (t) => {
    const cluster = await startThree(t);
    await stop(cluster, ...ALL);
    rmSync(join(cluster.directoryOf(1), 'wal'), { recursive: true });
    if (hasRestarted) await cluster.startNode(1).then(() => stop(cluster, 1));
    await t.rejects(cluster.startNode(1, FORCE), { remedy: /--accept-data-loss/ });
    await cluster.startNode(1, { ...FORCE, acceptsDataLoss: true, bumpRevision: 1_000 });
    t.equal(await read(cluster, 1, 'k'), 'old');
    t.ok((await cluster.client([1]).put('k', 'new')).revision > 10 ** 13, 'the revision skips');
  });
}

/** Writes until the store has flushed, stops a member, and puts back the WAL from before. */
async function rollWalBack(cluster, id) {
  const wal = join(cluster.directoryOf(id), 'wal');
  cpSync(wal, `${wal}.night`, { recursive: true });
  const { wal: running, directory } = memberOf(cluster, id).options;
  const { lastIndex } = running;
  const client = cluster.client([0]);
  await until(async () => (await client.put('k', 'new')) && directory.syncedIndex() > lastIndex);
  await stop(cluster, id);
  rmSync(wal, { recursive: true });
  renameSync(`${wal}.night`, wal);
}

t.test('a sole member whose WAL is a copy from the same run starts only if forced', async (t) => {
  const cluster = await GrowingCluster.start(t);
  await cluster.client([0]).put('k', 'old');
  await rollWalBack(cluster, 0);
  const fault = { kind: FaultKind.LogMissing, message: /the WAL is an older copy: it ends at/ };
  await t.rejects(cluster.startNode(0), fault);
  await cluster.startNode(0, { ...FORCE, acceptsDataLoss: true });
  t.equal(await read(cluster, 0, 'k'), 'new');
});

t.test('a member of a cluster sets such a WAL aside, and rejoins', async (t) => {
  const cluster = await startThree(t);
  const { incarnation } = memberOf(cluster, 2).cluster.standing.own;
  await rollWalBack(cluster, 2);
  await cluster.startNode(2);
  t.not(memberOf(cluster, 2).cluster.standing.own.incarnation, incarnation);
  t.match(readdirSync(cluster.directoryOf(2)).join(), 'set-aside');
  await untilAdmitted(cluster, ALL);
  t.equal(await read(cluster, 2, 'k'), 'new');
});

t.test('an empty directory is never forced', async (t) => {
  const cluster = await startThree(t);
  await stop(cluster, 0, 1);
  wipe(cluster, 0);
  await cluster.startNode(0, { foundingWaitMs: FOUNDING_WAIT_MS });
  await until(() => memberOf(cluster, 0).cluster.standing.own.isRejoining);
  await stop(cluster, 0);
  await t.rejects(cluster.startNode(0, { ...FORCE, acceptsDataLoss: true }), {
    kind: FaultKind.ForceRefused,
    message: /holds no data/,
  });
});

t.test('a member that is forced beside a working majority stops, and the rest go on', async (t) => {
  const cluster = await startThree(t);
  await stop(cluster, 2);
  await cluster.client([0, 1]).put('k', 'new');
  await cluster.startNode(2, { ...FORCE, foundingWaitMs: 60_000 });
  await until(() => memberOf(cluster, 2).cluster.standing.conflict !== undefined);
  t.equal(memberOf(cluster, 2).raft.leader, NO_NODE);
  await cluster.client([0, 1]).put('k', 'newer');
  t.strictSame([...cluster.faults.keys()], []);
});

/** Shows a member a peer that it does not know, and that has committed a later configuration. */
function introduceLaterMember({ cluster: { incarnationGuard } }, position, more = {}) {
  const own = incarnationGuard.introduce(9);
  const later = { generation: own.evidence.generation + 2, relation: Relation.Listed };
  const evidence = { ...own.evidence, ...later, ...position };
  const introduction = { ...own, incarnation: 9, recorded: own.incarnation, evidence, ...more };
  incarnationGuard.handleIntroduction(9, introduction, false);
}

t.test('a member stops once it commits past a change of the members that it lacks', async (t) => {
  const cluster = await startThree(t);
  const client = cluster.client([0]);
  const member = memberOf(cluster, 2);
  introduceLaterMember(member, { commitIndex: member.raft.log.commitIndex + 10 });
  t.equal(member.cluster.standing.conflict, undefined, 'it may only lag');
  for (let count = 0; count < 10; count += 1) await client.put('k', 'fork');
  await until(() => member.cluster.standing.conflict !== undefined);
  t.match(member.cluster.standing.conflict, { kind: ConflictKind.RolledBack, peer: 9 });
});

t.test('a member stops if it commits in a later term than a change that it lacks', async (t) => {
  const cluster = await startThree(t);
  const member = memberOf(cluster, 2);
  const position = { commitIndex: 1_000, commitTerm: member.raft.term - 1 };
  t.throws(() => introduceLaterMember(member, position), { code: ErrorCode.ClusterMismatch });
  t.match(member.cluster.standing.conflict, { kind: ConflictKind.RolledBack, peer: 9 });
});

t.test('an upgraded sole founder stops for a later member without a history number', async (t) => {
  const cluster = await GrowingCluster.start(t, {}, UPGRADED);
  await cluster.client().put('k', 'alone');
  await stop(cluster, 0);
  await cluster.startNode(0);
  await untilAdmitted(cluster, [0]);
  const member = memberOf(cluster, 0);
  const unnumbered = { cluster: NO_INCARNATION, recorded: NO_INCARNATION };
  t.throws(() => introduceLaterMember(member, { commitIndex: 1_000 }, unnumbered));
  t.match(member.cluster.standing.conflict, { kind: ConflictKind.RolledBack, peer: 9 });
});

t.test('a leader steps down for a later configuration without a history number', async (t) => {
  const cluster = await GrowingCluster.start(t, { electionMs: 500 }, UPGRADED);
  await cluster.addVoter(cluster.client([0]));
  await cluster.client([0]).put('k', 'old');
  await stop(cluster, 0, 1);
  for (const id of [0, 1]) await cluster.startNode(id);
  await untilAdmitted(cluster, [0, 1]);
  const member = memberOf(cluster, await cluster.leader());
  const unnumbered = { cluster: NO_INCARNATION, recorded: NO_INCARNATION };
  introduceLaterMember(member, { commitIndex: 1_000, commitTerm: member.raft.term }, unnumbered);
  t.equal(member.raft.leader, NO_NODE);
  t.ok(member.cluster.standing.isBehind);
});

t.test('a superseded member names the entries that only it has, and stays stopped', async (t) => {
  const cluster = await startThree(t);
  const { history } = memberOf(cluster, 2).cluster.standing;
  await stop(cluster, 2);
  await cluster.client([0, 1]).put('k', 'only here');
  await read(cluster, 1, 'k');
  await stop(cluster, 0, 1);
  await cluster.startNode(2, FORCE);
  t.equal(await read(cluster, 2, 'k'), 'old');
  t.not(memberOf(cluster, 2).cluster.standing.history, history);
  t.match(memberOf(cluster, 2).cluster.standing.ancestors, [{ history }]);

  await cluster.startNode(1);
  t.match(await cluster.fault(1), {
    kind: FaultKind.MemberRemoved,
    message: /lacks the entries \d+ to \d+ that are committed here; keep the directory/,
  });
  await stop(cluster, 1, 2);
  await cluster.startNode(1);
  t.match(memberOf(cluster, 1).cluster.standing.conflict, { kind: ConflictKind.Superseded });
});

t.test('a member ignores a removal by another history', async (t) => {
  const cluster = await startThree(t);
  await stop(cluster, ...ALL);
  wipe(cluster, 0);
  await cluster.startNode(0);
  const client = cluster.client([0]);
  const port = await cluster.choosePort();
  const { added } = await client.addMember({ address: '127.0.0.1', port, isLearner: true });
  await client.removeMember(added[0]);
  await client.put('k', 'second');

  await cluster.startNode(1);
  await until(() => foreignOf(cluster, 1).length > 0);
  t.strictSame(conflictsOf(cluster, [1]), [], 'member 2 may still return');
  t.strictSame([...cluster.faults.keys()], []);
});

for (const [what, change] of [
  ['moved', (path) => renameSync(path, `${path}-moved`)],
  ['emptied', (path) => rmSync(join(path, 'wal'), { recursive: true })],
  [
    'replaced',
    (path) => {
      renameSync(path, `${path}-moved`);
      mkdirSync(join(path, 'wal'), { recursive: true });
    },
  ],
]) {
  t.test(`a member whose directory is ${what} ends, and writes nothing to the path`, async (t) => {
    const cluster = await GrowingCluster.start(t);
    await cluster.client().put('k', 'v');
    await memberOf(cluster, 0).store.flush();
    const path = cluster.directoryOf(0);
    change(path);
    const list = () => existsSync(path) && readdirSync(path).filter((name) => name !== 'lock');
    const before = list();
    t.match(await cluster.fault(0), { kind: FaultKind.DirectoryReplaced });
    cluster.faults.clear();
    const { directory } = memberOf(cluster, 0).options;
    t.throws(() => directory.checkInPlace(), { kind: FaultKind.DirectoryReplaced });
    if (what !== 'emptied') t.throws(() => directory.saveIncarnation(directory.incarnation()));
    await stop(cluster, 0).catch((cause) => t.match(cause.message, /was replaced, moved/));
    cluster.nodes.clear();
    cluster.faults.clear();
    t.strictSame(list(), before);
  });
}

t.test('a store is never flushed into the file of a volume that appears later', async (t) => {
  const cluster = await GrowingCluster.start(t);
  await cluster.client().put('k', 'v');
  await stop(cluster, 0);
  const path = cluster.directoryOf(0);
  cpSync(path, `${path}-volume`, { recursive: true });
  const store = await openStore(createLmdbLocation(path));
  renameSync(path, `${path}-hidden`);
  renameSync(`${path}-volume`, path);
  const before = readFileSync(storeFileOf(path));
  store.setApplied({ ...store.applied(), index: store.applied().index + 1 });
  await t.rejects(store.flush(), { message: /was replaced, moved or unmounted/ });
  await store.close().catch(() => {});
  t.ok(readFileSync(storeFileOf(path)).equals(before));
});

t.test('a restarted member serves no read before it has replayed its WAL', async (t) => {
  const cluster = await startThree(t);
  const file = storeFileOf(cluster.directoryOf(2));
  await stop(cluster, 2);
  cpSync(file, `${file}.flushed`);
  await cluster.startNode(2);
  const client = cluster.client([0]);
  await Promise.all(Array.from({ length: 2_000 }, () => client.put('other', '')));
  await client.put('k', 'new');
  t.equal(await read(cluster, 2, 'k'), 'new');
  await stop(cluster, 2, 1, 0);
  renameSync(`${file}.flushed`, file);

  await cluster.startNode(2);
  const request = {
    ...healthProbe(true),
    key: Buffer.from('k'),
    keysOnly: false,
    countOnly: false,
  };
  const outcome = readLocally(memberOf(cluster, 2), request);
  await cluster.startNode(0);
  await until(() => outcome.reply ?? outcome.code);
  t.equal(String(outcome.reply?.body.kvs[0].value), 'new');
});
