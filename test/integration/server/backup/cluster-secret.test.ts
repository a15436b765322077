/** Backups do not hold the cluster secret. */

import { randomBytes } from 'node:crypto';
import t from 'tap';
import { AuthAction, CLUSTER_SECRET_BYTES, ROOT } from '../../../../include/kvstore.ts';
import { FrameType } from '../../../../include/rpc.ts';
import { decodeBatch, digestOfEntries } from '../../../../src/backup/format/changes.ts';
import { ChangeFeed } from '../../../../src/node/change-feed.ts';
import { createNodeSource } from '../../../../src/server/backup/node-source.ts';
import { addUser, clientOf, PASSWORD } from '../../../support/node/admit/auth-fixture.ts';
import { GrowingCluster } from '../../../support/node/growing-cluster.ts';

const cluster = await GrowingCluster.start(t);
const { member } = cluster.nodes.get(0);
const anonymous = cluster.client([0]);
const root = clientOf(t, anonymous.endpoints, { user: ROOT, password: PASSWORD });
const secrets = [0, 1].map(() => randomBytes(CLUSTER_SECRET_BYTES));
await anonymous.addRole(ROOT);
await addUser(anonymous, ROOT);
await anonymous.changeAuth({ action: AuthAction.Enable, secret: secrets[0] });
// This entry names its user, as that of a restored cluster's secret does.
await root.changeAuth({ action: AuthAction.Enable, secret: secrets[1] });
// A value that ends like such an entry.
const lookalike = Buffer.concat([Buffer.of(FrameType.Auth, AuthAction.Enable), randomBytes(32)]);
await root.put('key', lookalike);
const feed = new ChangeFeed(member);
const source = createNodeSource(feed, member.options.clock);

t.test("neither a client's snapshot nor a continuous backup's holds it", async (t) => {
  const saved = [];
  await root.snapshot((piece) => void saved.push(Buffer.from(piece)));
  const uploaded = [];
  await source.openSnapshot();
  for (let next = await source.readSnapshot(); next; next = await source.readSnapshot()) {
    uploaded.push(next);
  }
  for (const bytes of [Buffer.concat(saved), Buffer.concat(uploaded)]) {
    t.ok(bytes.includes(lookalike));
    t.notOk(bytes.includes(secrets[0]));
  }
});

t.test('changes do not hold it, and keep the digest of the log', async (t) => {
  const { batches } = await source.readChanges(0);
  const bytes = Buffer.concat(batches.map((batch) => batch.bytes));
  t.strictSame(
    [...secrets, lookalike].map((each) => bytes.includes(each)),
    [false, false, true],
  );
  const entries = batches.flatMap((batch) => decodeBatch(Buffer.from(batch.bytes)).entries);
  const logged = entries.map(({ index }) => feed.entryAt(index));
  t.ok(Buffer.concat(logged.map(({ data }) => data)).includes(secrets[0]), 'the log is unchanged');
  t.equal(digestOfEntries(entries, 0), digestOfEntries(logged, 0));
});
