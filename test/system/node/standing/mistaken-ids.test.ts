/** Two histories that gave their ids to different machines still find each other. */

import { renameSync, rmSync } from 'node:fs';
import t from 'tap';
import { ConflictKind } from '../../../../include/node.ts';
import { ClientCertificates } from '../../../../include/tls.ts';
import { GrowingCluster } from '../../../support/node/growing-cluster.ts';
import { createAuthority } from '../../../support/tls/authority.ts';
import { until } from '../../../support/wait.ts';

t.setTimeout(280_000);

const authority = createAuthority(t.testdir());
const OLD = 9;

function tlsFor(address) {
  const own = authority.issue(address, { names: `IP:${address}` });
  const clientCertificates = ClientCertificates.Demanded;
  return { peer: { ...own, trustedCaFile: authority.caFile, clientCertificates } };
}

const standingOf = (cluster, id) => cluster.nodes.get(id).member.cluster.standing;

async function conflictOf(cluster, id) {
  await until(() => standingOf(cluster, id).conflict !== undefined);
  return standingOf(cluster, id).conflict;
}

/** Adds a learner at a place, and waits until it has applied its admission. */
async function addAt(cluster, place, more = {}) {
  const { added } = await cluster.client([0]).addMember({ ...place, isLearner: true });
  const { member } = await cluster.startNode(added[0], { place, ...more });
  await until(() => !member.cluster.standing.isBehind);
}

/** Stops all members and founds a second history. Returns the old directory of one member. */
async function refound(cluster, survivor) {
  const ids = [...cluster.nodes.keys()];
  for (const id of ids) await cluster.stopNode(id);
  const dataDir = cluster.directoryOf(OLD);
  renameSync(cluster.directoryOf(survivor), dataDir);
  for (const id of ids) rmSync(cluster.directoryOf(id), { recursive: true, force: true });
  await cluster.startNode(0);
  await cluster.client([0]).put('k', 'second');
  return dataDir;
}

const placeAt = async (cluster, address) => ({ address, port: await cluster.choosePort() });

for (const [reason, tlsOf] of [
  ['is connected already', () => undefined],
  ['needs the certificate of another host', tlsFor],
]) {
  t.test(`a survivor stops although its id ${reason}`, async (t) => {
    const cluster = await GrowingCluster.start(t, { tls: tlsOf('127.0.0.1') });
    await cluster.client([0]).put('k', 'first');
    const tls = tlsOf('127.0.0.2');
    await addAt(cluster, await placeAt(cluster, '127.0.0.2'), { tls });
    const dataDir = await refound(cluster, 1);
    await addAt(cluster, await placeAt(cluster, '127.0.0.1'));

    await cluster.startNode(OLD, { id: 1, dataDir, tls });
    const { history } = standingOf(cluster, 0);
    t.match(await conflictOf(cluster, OLD), { kind: ConflictKind.Rival, history });
    t.ok(await cluster.client([0]).put('k', 'third'), 'the working history continues');
  });
}

t.test('a member stops for a rival that dials it under another id', async (t) => {
  const cluster = await GrowingCluster.start(t);
  await cluster.client([0]).put('k', 'first');
  const shared = await placeAt(cluster, '127.0.0.1');
  await addAt(cluster, await placeAt(cluster, '127.0.0.1'));
  await addAt(cluster, shared);
  await addAt(cluster, await placeAt(cluster, '127.0.0.1'));
  const dataDir = await refound(cluster, 3);
  await addAt(cluster, shared);
  await cluster.stopNode(0);

  await cluster.startNode(OLD, { id: 3, dataDir });
  t.match(await conflictOf(cluster, 1), { kind: ConflictKind.Rival, peer: 3 });
});
