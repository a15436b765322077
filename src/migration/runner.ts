/** The procedures of a migration: following a source, cutting over or not, and going back. */

import { setTimeout as wait } from 'node:timers/promises';
import type { Client } from '../../include/client.ts';
import { CopyAction, CopyPhase } from '../../include/kvstore.ts';
import type { CopyReply, StatusReply } from '../../include/rpc.ts';
import { messageOf } from '../base/errors.ts';
import { CopyWriter, claimCopy } from './copy.ts';
import { MigrationError, WAY_BACK } from './errors.ts';
import type { EtcdChannel } from './etcd-channel.ts';
import { createEtcdSide } from './etcd-side.ts';
import { Fence, readAuthVersion, refuseSelf, refuseV2Keys } from './fence.ts';
import { createKvorumSide, currentEndpoint } from './kvorum-side.ts';
import { LeaseMirror } from './leases.ts';
import { Migration } from './migration.ts';
import { type KvorumAccess, refuseMissingServices, refuseUnwritable } from './readiness.ts';
import { RevisionWriter } from './revision-writer.ts';
import type { Side } from './side.ts';
import type { Task } from './task.ts';
import { type Agreement, checkOrder, verify } from './verify.ts';
import { acceptDenial, verifyKeys } from './without-root.ts';

/** Milliseconds between two rounds of replaying. */
const ROUND_MS = 250;

/** Milliseconds between two comparisons of the clusters' leases and compactions. */
const RECONCILE_MS = 30_000;

/** The source is fenced once catching up takes less than this many milliseconds. */
const FENCE_LAG_MS_MAX = 500;

/** The remedies for a fence that was lifted by hand: before the promotion, and after it. */
const DISARMED = 'stop whatever disarms its alarms, and run this command again';
const BOTH_WRITABLE =
  'kvorum was promoted earlier and may lack writes: use --abort, or restore a new snapshot';

/** The remedies for finding kvorum at etcd's address: at a cutover, and on the way back. */
const TAKEN_OVER = 'keep it if the migration is complete, or else stop it and start etcd there';
const NOT_RESTORED = 'pass an etcd that was restored with a new --initial-cluster-token to --to';

const V2_LEFTOVER =
  "etcd's database holds kvorum's v2 keys, which etcd neither serves nor deletes: restore a file " +
  'from `kvorum snapshot save --format etcd --discard-v2-keys`';

const MANUAL_ABORT =
  'if no client has written to kvorum, stop all its members and run `etcdctl alarm disarm`';

/** The two clusters of a migration. */
export type Clusters = {
  readonly kvorum: KvorumAccess;
  readonly channel: EtcdChannel;
  readonly isFromEtcd: boolean;
};

/** The result of a procedure, and the error that follows it. */
export type Outcome = { readonly text: string; readonly problem?: string };

/** Compares etcd with the kvorum that it is moving to, without replicating. */
export async function compareOnly(task: Task, clusters: Clusters): Promise<Outcome> {
  const { isCopy } = await task.retry('a cluster', () => clusters.kvorum.client.status());
  const [source, destination] = sidesOf(clusters);
  const agreement = await compare(task, source, destination, isCopy && 'destination');
  return { text: describe(agreement, await task.retry('the source', source.revision)) };
}

/** Checks that etcd has all of kvorum's data, and that kvorum cannot accept any more. */
export async function checkWayBack(
  task: Task,
  { kvorum: { client }, channel }: Clusters,
  discards: { readonly v2Keys: boolean; readonly extensions: boolean },
): Promise<Outcome> {
  const [source, destination] = [createKvorumSide(client), createEtcdSide(channel)];
  const isReadOnly = async (): Promise<boolean> => {
    const { isFenced, isCopy } = await task.retry('the source', () => currentStatus(client));
    return isFenced ?? isCopy ?? false;
  };
  const { clusterId } = await task.retry('the source', () => client.status());
  await task.retry('the destination', () => refuseSelf(channel, clusterId, NOT_RESTORED));
  const wasReadOnly = await isReadOnly();
  // Their holders still renew them in kvorum.
  if (wasReadOnly) await renewLeases(task, destination);
  const agreement = await (wasReadOnly
    ? verify(task, source, destination, 'source')
    : compare(task, source, destination, undefined));
  const sourceRevision = await task.retry('the source', source.revision);
  // A lease that has expired in etcd since its snapshot has taken its keys along.
  checkOrder(sourceRevision, await task.retry('the destination', destination.revision));
  const text = describe(agreement, sourceRevision);
  const remedy = 'run `kvorum fence enable`, and restore a new snapshot';
  if (sourceRevision > agreement.revision)
    return {
      text,
      problem: `etcd lacks the writes after revision ${agreement.revision}: ${remedy}`,
    };
  if (!wasReadOnly || !(await isReadOnly()))
    return { text, problem: `kvorum is not fenced, so etcd would lack its next writes: ${remedy}` };
  const lost = [...source.omissions].filter((kind) =>
    kind === 'v2 keys' ? !discards.v2Keys : !discards.extensions,
  );
  if (lost.length === 0) return agreement.hasV2Keys ? { text, problem: V2_LEFTOVER } : { text };
  const flags = new Set(
    lost.map((kind) => (kind === 'v2 keys' ? '--discard-v2-keys' : '--discard-extensions')),
  );
  const what = `kvorum has data that etcd lacks (${lost.join(', ')})`;
  return { text, problem: `${what}: to go back without it, pass ${[...flags].join(' ')}` };
}

/** Returns the status of a member that has applied every acknowledged write. */
async function currentStatus(client: Client): Promise<StatusReply> {
  return client.status({ endpoint: await currentEndpoint(client) });
}

/** Keeps a cluster's present leases alive until the task ends. */
async function renewLeases(task: Task, side: Side): Promise<void> {
  const leases = new LeaseMirror(side, new RevisionWriter(side));
  leases.adopt((await task.retry('the destination', side.leases)).map((id) => [id, 0]));
  leases.keepAlive(side.renewLease, task).catch((why) => task.stop(why));
}

/** Like `verify`, but compares only the keys for a user who may take no snapshot. */
function compare(
  task: Task,
  source: Side,
  destination: Side,
  readOnly: 'destination' | undefined,
): Promise<Agreement> {
  return verify(task, source, destination, readOnly).catch((error: unknown) => {
    acceptDenial(task, error);
    return verifyKeys(task, source, destination);
  });
}

/** Replicates until `finish` aborts, and then catches up. Changes nothing in the source. */
export async function follow(
  task: Task,
  clusters: Clusters,
  finish: AbortSignal,
): Promise<Outcome> {
  const { isFromEtcd } = clusters;
  const { client } = clusters.kvorum;
  if (finish.aborted) task.hurry();
  else finish.addEventListener('abort', () => task.hurry());
  const claim = isFromEtcd
    ? await task
        .retry('the destination', () => claimCopy(client, CopyAction.Claim))
        .catch(async (error: unknown) => {
          // Only root can write to a copy, so nothing is gained by loading the source.
          if (task.signal.aborted || (await client.status()).isCopy) throw error;
          return acceptDenial(task, error);
        })
    : undefined;
  // Renewing its leases would start their expiry, while their holders still renew them in etcd.
  if (claim?.phase === CopyPhase.Promoted) {
    const remedy = 'finish the cutover with --cutover, or give it up with --abort';
    throw new MigrationError(`the copy has already been promoted: ${remedy}`);
  }
  const copy = claim?.phase === CopyPhase.Following ? new CopyWriter(client, claim) : undefined;
  const [source, destination] = sidesOf(clusters);
  const migration = new Migration(task, source, destination, copy);
  const follows = !finish.aborted;
  await migration.begin();
  if (isFromEtcd && (follows || copy !== undefined))
    await warnOfObstacles(task, clusters, copy && claim);
  if (follows) task.log(describe(migration.position));
  for (let dueMs = 0; !finish.aborted; await wait(ROUND_MS)) {
    const isDue = task.clock.nowMs() >= dueMs;
    await (isDue ? migration.reconcile() : migration.catchUp());
    if (isDue) dueMs = task.clock.nowMs() + RECONCILE_MS;
  }
  // A copy checks each revision as it applies it. Any other cluster may have had other writers.
  if (copy !== undefined) await migration.reconcile();
  else if (follows) await migration.compareAgain();
  const text = describe(migration.position);
  const sourceRevision = await task.retry('the source', source.revision);
  if (copy !== undefined || sourceRevision === migration.position.revision) return { text };
  const cause = 'a write or an expired lease';
  const what = `the source has advanced to revision ${sourceRevision}, by ${cause}`;
  const other = isFromEtcd ? 'restore with --copy and use --cutover' : 'move a snapshot instead';
  return { text, problem: `${what}: stop all writers and run this command again, or ${other}` };
}

/** Runs the checks of a cutover early, when there is time to act on them. None ends the command. */
async function warnOfObstacles(
  task: Task,
  { kvorum, channel }: Clusters,
  claim: CopyReply | undefined,
): Promise<void> {
  const checks: (() => Promise<unknown>)[] = [
    () => refuseUnwritable(task, kvorum.client),
    () => refuseMissingServices(task, kvorum, channel),
    () => refuseV2Keys(channel),
  ];
  if (claim !== undefined) checks.push(() => new Fence(channel, claim).list());
  for (const check of checks) {
    await task.retry('a cluster', check).catch((error: unknown) => {
      task.signal.throwIfAborted();
      task.warnOnce(messageOf(error));
    });
  }
}

/** Compares the copy with etcd, fences etcd, replays the rest, and lets the copy accept writes. */
export async function cutOver(
  task: Task,
  clusters: Clusters,
  options: { readonly abortCommand: string; readonly discardsV2Keys: boolean },
): Promise<Outcome> {
  const { kvorum, channel } = clusters;
  const { client } = kvorum;
  const claim = await task.retry('the destination', () => claimCopy(client, CopyAction.Claim));
  if (claim === undefined) {
    const remedy = 'restore a snapshot of etcd with `kvorum snapshot restore --copy`';
    throw new MigrationError(`the destination is not a read-only copy: ${remedy}`);
  }
  const done = 'cutover complete: stop etcd before any client writes to kvorum';
  await task.retry('the source', () => refuseSelf(channel, claim.clusterId, TAKEN_OVER));
  const fence = new Fence(channel, claim);
  if (claim.phase !== CopyPhase.Following) {
    await task.retry('the source', () => fence.confirm(BOTH_WRITABLE));
    return { text: done };
  }
  task.log(`To give this cutover up, run: ${options.abortCommand}`);
  const inspect = async (): Promise<string> => {
    if (!options.discardsV2Keys) await refuseV2Keys(channel);
    return readAuthVersion(channel);
  };
  let isFenced = (await task.retry('the source', () => fence.list())).length > 0;
  try {
    const authVersion = await task.retry('the source', inspect);
    const copy = new CopyWriter(client, claim);
    const migration = new Migration(task, ...sidesOf(clusters), copy);
    const reconcile = async (): Promise<void> => {
      await migration.reconcile();
      if ((await task.retry('the source', inspect)) === authVersion) return;
      const what = "etcd's users or roles have changed since the comparison";
      throw new MigrationError(`${what}: use --abort, and start again`);
    };
    await migration.begin();
    task.log(describe(migration.position));
    await reconcile();
    await task.retry('a cluster', () => refuseMissingServices(task, kvorum, channel));
    await task.retry('the destination', () => refuseUnwritable(task, kvorum.client));
    await closeIn(task, migration);
    await task.retry('the destination', () => copy.checkEpoch());
    task.log('fencing etcd');
    isFenced = true;
    await task.retry('the source', () => fence.raise());
    task.log('etcd is fenced: replaying the rest');
    await reconcile();
    await task.retry('the source', () => fence.confirm(DISARMED));
    const { revision, keyCount } = migration.position;
    task.log('promoting the copy');
    await task.retry('the destination', () => copy.promote(revision, keyCount));
    return { text: `${describe(migration.position)}\n${done}` };
  } catch (error) {
    if (isFenced) task.log(`etcd may be fenced. To lift the fence, run: ${options.abortCommand}`);
    throw error;
  }
}

/** Catches up until little is left. A destination that is too slow overflows the feed and fails. */
async function closeIn(task: Task, migration: Migration): Promise<void> {
  for (let lastMs = Number.POSITIVE_INFINITY; lastMs > FENCE_LAG_MS_MAX;) {
    const [startMs, { revision }] = [task.clock.nowMs(), migration.position];
    await migration.catchUp();
    lastMs = migration.position.revision === revision ? 0 : task.clock.nowMs() - startMs;
  }
}

/** Makes sure that the copy is read-only and stays so, and only then lifts etcd's fence. */
export async function abortCutover(task: Task, { kvorum, channel }: Clusters): Promise<Outcome> {
  const { client } = kvorum;
  const refusal = (what: string): MigrationError => new MigrationError(what);
  const atCopy = <T>(request: () => Promise<T>): Promise<T> =>
    task.retry('the destination', request).catch((error: unknown) => {
      throw task.signal.aborted ? error : refusal(`${messageOf(error)}: ${MANUAL_ABORT}`);
    });
  const { clusterId } = await atCopy(() => client.status());
  await task.retry('the source', () => refuseSelf(channel, clusterId, TAKEN_OVER));
  const claim = await atCopy(() => claimCopy(client, CopyAction.Demote));
  if (claim === undefined) throw refusal(`the destination is not a copy: ${MANUAL_ABORT}`);
  if (claim.phase !== CopyPhase.Following) {
    const what = "kvorum's keys, leases or users have changed since the cutover";
    throw refusal(`${what}: ${WAY_BACK}, or ${MANUAL_ABORT}`);
  }
  task.log('kvorum is read-only: lifting the fence');
  await task.retry('the source', () => new Fence(channel, claim).liftEarlier());
  return { text: 'cutover given up: etcd accepts writes, and kvorum is a read-only copy' };
}

function sidesOf({
  kvorum: { client },
  channel,
  isFromEtcd,
}: Clusters): [source: Side, destination: Side] {
  const [etcd, kvorum] = [createEtcdSide(channel), createKvorumSide(client)];
  return isFromEtcd ? [etcd, kvorum] : [kvorum, etcd];
}

function describe({ revision, keyCount }: Agreement, sourceRevision = revision): string {
  const text = `equal at revision ${revision}: ${keyCount} keys`;
  if (sourceRevision === revision) return text;
  return `${text}, but the source is ahead, at revision ${sourceRevision}`;
}
