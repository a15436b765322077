/** `kvorum snapshot restore FILE`: creates the data directory for a member of a new cluster. */

import type { ClusterConfig, NodeConfig } from '../../../include/node.ts';
import { nodeOf } from '../../node/peers/nodes-conf.ts';
import { firstConfiguration } from '../../node/peers/roster.ts';
import { restoreDirectory, restoredClusterId } from '../../node/start/restore.ts';
import type { ServerSettings } from '../../server/settings/settings.ts';
import { checkBump } from '../line/check-bump.ts';
import type { CommandContext } from '../line/context.ts';
import { rejectArguments } from '../line/errors.ts';
import { type FlagReader, flagReader } from '../line/settings.ts';
import { readCluster, readNodeId, singleNode } from '../server/conf-file.ts';
import { readServerSettings } from '../server/flags.ts';
import { ProgressLine, progressBar } from '../terminal/progress-line.ts';
import { openSnapshot } from './open-snapshot.ts';

/** The parsed flags of `snapshot restore`. */
export type RestoreArguments = {
  readonly bumpRevision: number;
  readonly marksCompacted: boolean;
  /** All flags, as yargs parsed them. */
  readonly argv: Readonly<Record<string, unknown>>;
};

/**
 * Restores a snapshot. Nothing is written until the file has been verified.
 *
 * @throws CommandError, NodeFault, StoreError (as rejection)
 */
export async function restoreSnapshot(
  { terminal, isEtcdctl = false }: CommandContext,
  path: string,
  { bumpRevision, marksCompacted, argv }: RestoreArguments,
): Promise<void> {
  checkBump(bumpRevision, marksCompacted);
  const flag = flagReader(argv, terminal.environment);
  const settings = readServerSettings(argv, terminal.environment);
  const { cluster: initial, self } = await readMembers(argv, flag, settings, isEtcdctl);
  const { nodes, clusterId: bornId } = initial;
  const nodeId = self.id;
  const dataDir = settings.get('data-dir');

  const line = new ProgressLine(terminal);
  const show = (what: string, doneBytes: number, sizeBytes: number): void => {
    if (line.isTty) line.show(`${what} ${progressBar(doneBytes, sizeBytes)}`);
  };
  const { sha256, fill } = await openSnapshot(
    path,
    (done, size) => show('checking', done, size),
    argv['skip-hash-check'] === true,
  );
  const clusterId = restoredClusterId(bornId, sha256, flag('initial-cluster-token') ?? '');
  const { revision } = await restoreDirectory({
    dataDir,
    nodeId,
    bornId,
    clusterId,
    bumpRevision,
    marksCompacted,
    configuration: firstConfiguration(nodes),
    fill: fill((done, size) => show('restoring', done, size)),
  });
  const cluster = clusterId.toString(16).padStart(16, '0');
  line.show(`Restored ${dataDir}: node ${nodeId} of cluster ${cluster}, revision ${revision}`);
  line.end();
}

/** Returns the new cluster and the member to restore: by nodes.conf, by etcd's flags, or alone. */
async function readMembers(
  argv: Readonly<Record<string, unknown>>,
  flag: FlagReader,
  settings: ServerSettings,
  isEtcdctl: boolean,
): Promise<{ readonly cluster: ClusterConfig; readonly self: NodeConfig }> {
  if (flag('initial-cluster') === undefined) {
    const namesEtcdMember =
      isEtcdctl || (flag('name') ?? flag('initial-advertise-peer-urls')) !== undefined;
    const single = namesEtcdMember ? undefined : singleNode(settings);
    if (single !== undefined) return single;
    if (argv.listen !== undefined)
      rejectArguments('--listen applies only to a single node without a nodes.conf');
    const cluster = readCluster(settings);
    return { cluster, self: nodeOf(cluster, readNodeId(settings)) };
  }
  if (argv.id !== undefined || argv.conf !== undefined) {
    rejectArguments('--initial-cluster cannot be combined with --id or --conf');
  }
  const { initialCluster, readInitialFlags } = await import('../etcd/initial-cluster.ts');
  const { optionOf } = await import('../etcd/options.ts');
  return initialCluster(readInitialFlags((name) => optionOf({ get: flag }, name)));
}
