/**
 * Runs three members of a release, and kills them so that their logs and stores all differ.
 *
 * Member 2 dies first, so today's code must apply what it missed under the old cluster version.
 * Member 1 has every acknowledged write, the last ones only in its WAL. Member 0 leads, and has one
 * more entry, which is not committed.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import type { Test } from 'tap';
import type { AdminRequests, Client } from '../../../include/client.ts';
import { DowngradeAction } from '../../../include/kvstore.ts';
import type { StatusReply } from '../../../include/rpc.ts';
import { createCluster, type ProcessCluster } from '../cluster/processes.ts';
import { type Unpacked, unpackRelease } from '../upgrade/releases.ts';
import { nextPoll, until } from '../wait.ts';
import { type Contents, ROOT_LOGIN, readContents, UNACKNOWLEDGED_KEY } from './contents.ts';
import { DOWNGRADE, RELEASES, type ReleaseName, releasesSince } from './releases.ts';
import { deleteLargeDirectory, fillQuota, QUEUE, writeKeys, writeNewerParts } from './writes.ts';

/** The directory of a killed cluster, and what its release last read from it. */
export type Killed = { readonly directory: string; readonly contents: Contents };

type Running = {
  readonly cluster: ProcessCluster;
  readonly client: Client & AdminRequests;
  /** A client of member 0 without a session, so that its put changes only the key. */
  readonly sessionless: Client;
};

const IDS = [0, 1, 2];

/** Time for a member to sync an entry. It cannot report that while it has no quorum. */
const SYNC_MS = 100;

async function start(t: Test, release: ReleaseName, unpacked: Unpacked): Promise<Running> {
  const cluster = await createCluster(t);
  await Promise.all(IDS.map((id) => cluster.start(id, [], {}, unpacked.program)));
  const { connect } = await import(unpacked.library);
  const login = release === '0.1' ? {} : ROOT_LOGIN;
  const options = { endpoints: cluster.endpoints, requestTimeoutMs: 60_000, ...login };
  const client = connect(options);
  const sessionless = connect({ ...options, endpoints: [cluster.endpoints[0]], sessions: false });
  t.teardown(() => Promise.all([client.close(), sessionless.close()]));
  const running = { cluster, client, sessionless };
  for (const id of IDS) {
    const version = RELEASES[release].protocolVersion;
    await until(async () => (await statusOf(running, id))?.clusterVersion === version);
  }
  await makeLeader(running, IDS);
  await writeKeys(client);
  return running;
}

/** Returns nothing during an election, because the login needs a leader. */
function statusOf({ cluster, client }: Running, id: number): Promise<StatusReply | undefined> {
  return client.status({ endpoint: cluster.endpoints[id]! }).catch(() => undefined);
}

/** Makes member 0 the leader of the given members. */
async function makeLeader(running: Running, ids: readonly number[]): Promise<void> {
  const pause = () => running.client.moveLeader(0).catch(nextPoll);
  for (const id of ids) {
    await until(async () => (await statusOf(running, id))?.leader === 0, { pause });
  }
}

/** Flushes the store of member 1 by a restart, and then kills members 1 and 0. */
async function finish(running: Running, release: ReleaseName, program: string): Promise<Killed> {
  const { cluster, client, sessionless } = running;
  await cluster.stop(1);
  await cluster.start(1, [], {}, program);
  await makeLeader(running, [0, 1]);
  await sessionless.put('logged in', '1');
  await client.put('only in the WAL', 'last');
  const contents = await readContents(client, release);
  await cluster.kill(1);
  sessionless.put(UNACKNOWLEDGED_KEY, '1').catch(() => {});
  await sleep(SYNC_MS);
  await cluster.kill(0);
  return { directory: cluster.directory, contents };
}

/** Writes everything that a release can store, and kills its cluster. */
export async function killCluster(t: Test, release: ReleaseName, from: Unpacked): Promise<Killed> {
  const running = await start(t, release, from);
  const { cluster, client } = running;
  const { port } = await cluster.choosePlace();
  const { added } = await client.addMember({ address: '127.0.0.1', port, isLearner: true });
  await cluster.kill(2);
  await client.removeMember(added[0]!);
  const { id } = await client.grantLease(60);
  await client.put('revoked', '1', { lease: id });
  await client.revokeLease(id);
  if (release !== '0.1') {
    await writeNewerParts(client);
    await deleteLargeDirectory(client);
  }
  if (releasesSince('0.4').includes(release)) {
    await fillQuota(client);
    await client.updateMember(1, { zone: 'east' });
  }
  return finish(running, release, from.program);
}

/**
 * Kills a cluster in the middle of a downgrade. Member 1 has run the older release, and member 2
 * has the entry of the downgrade in its log, but has not applied it.
 */
export async function killDowngrade(t: Test, from: Unpacked): Promise<Killed> {
  const older = await unpackRelease(DOWNGRADE.to);
  const running = await start(t, DOWNGRADE.from, from);
  const { cluster, client } = running;
  await writeNewerParts(client);
  // The session caches a rejection that the older release does not know.
  await fillQuota(client);
  await client.deleteQuota(QUEUE);

  const signal = (name: NodeJS.Signals, ...ids: number[]): Promise<void> => {
    for (const id of ids) cluster.node(id).kill(name);
    return sleep(SYNC_MS);
  };
  await signal('SIGSTOP', 1, 2);
  const version = RELEASES[DOWNGRADE.to].protocolVersion;
  const enabled = client.downgrade({ action: DowngradeAction.Enable, version });
  await sleep(SYNC_MS);
  await signal('SIGSTOP', 0);
  await signal('SIGCONT', 2);
  await cluster.kill(2);
  await signal('SIGCONT', 0, 1);
  await enabled;
  await until(async () => (await statusOf(running, 1))?.clusterVersion === version);
  return finish(running, DOWNGRADE.to, older.program);
}
