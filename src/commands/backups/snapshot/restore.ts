/** `kvorum snapshot restore FILE`: creates the data directory for a member of a new cluster. */

import { dirname, resolve } from 'node:path';
import type { ClusterConfig, NodeConfig } from '../../../../include/node.ts';
import { nodeOf } from '../../../node/peers/nodes-conf.ts';
import { firstConfiguration } from '../../../node/peers/roster.ts';
import { restoreDirectory, restoredClusterId } from '../../../node/start/restore.ts';
import { createLayout, isDowngradeLink } from '../../../server/etcd-import/layout.ts';
import type { ServerSettings } from '../../../server/settings/settings.ts';
import { SKIP_NOTICE } from '../../../server/start-observer.ts';
import { checkBump } from '../../line/check-bump.ts';
import type { CommandContext } from '../../line/context.ts';
import { rejectArguments } from '../../line/errors.ts';
import { withInterruptCleanup } from '../../line/interrupts.ts';
import { type FlagReader, flagReader } from '../../line/settings.ts';
import { readCluster, readNodeId, singleNode } from '../../server/conf-file.ts';
import { readServerSettings } from '../../server/flags.ts';
import { ProgressLine, progressBar } from '../../terminal/progress-line.ts';
import { withDecryptedFile } from './decrypted-file.ts';
import { openSnapshot } from './open-snapshot.ts';
import { withSeekableFile } from './seekable-file.ts';

/** A new cluster, and the member to restore. */
type Members = { readonly cluster: ClusterConfig; readonly self: NodeConfig };

/** etcd's flags that describe the members. */
const MEMBER_FLAGS = ['name', 'initial-cluster', 'initial-advertise-peer-urls'];

/** The flags of a restore, as yargs parsed them. */
type RestoreFlags = Readonly<Record<string, unknown>>;

/**
 * Restores a snapshot. Nothing is written until the file has been verified.
 *
 * @throws CommandError, NodeFault, StoreError (as rejection)
 */
export async function restoreSnapshot(
  context: CommandContext,
  path: string,
  argv: RestoreFlags,
): Promise<void> {
  const isCopy = argv.copy === true;
  const marksCompacted = argv['mark-compacted'] === true;
  const requested = checkBump(argv['bump-revision'] as number | undefined, marksCompacted);
  if (isCopy && requested > 0)
    rejectArguments("--copy keeps the source's revisions: leave out --bump-revision");
  // A live migration continues its source's history.
  const bumpRevision = isCopy ? 0 : requested;
  const member = await readRestoredMember(context, argv);
  const { dataDir, cluster, nodeId } = member;
  const line = new ProgressLine(context.terminal);
  const restore = async (file: string, signal: AbortSignal): Promise<void> => {
    const show = (what: string, doneBytes: number, sizeBytes: number): void => {
      // An interrupt fails the restore, which then removes its incomplete directory.
      signal.throwIfAborted();
      if (line.isTty) line.show(`${what} ${progressBar(doneBytes, sizeBytes)}`);
    };
    const { sha256, fill } = await openSnapshot(
      file,
      (done, size) => show('checking', done, size),
      argv['skip-hash-check'] === true,
    );
    // A member that was restored without --copy has other state, and must not join the copy.
    const token = isCopy ? `${member.token}\0copy` : member.token;
    const clusterId = restoredClusterId(cluster.clusterId, sha256, token, bumpRevision);
    const { revision } = await restoreDirectory({
      dataDir,
      walDir: member.walDir,
      createLayout: member.createLayout,
      mayRemain: member.mayRemain,
      nodeId,
      bornId: cluster.clusterId,
      clusterId,
      bumpRevision,
      marksCompacted,
      isCopy,
      configuration: firstConfiguration(cluster.nodes),
      fill: fill((done, size) => show('restoring', done, size)),
    });
    line.show(describeRestored(member, clusterId, revision));
    line.end();
    if (bumpRevision !== 0) context.terminal.writeError(SKIP_NOTICE);
  };
  // A copy of the file is kept beside the data directory, because /tmp is often in memory.
  const parent = dirname(resolve(dataDir));
  const run = (file: string) => withInterruptCleanup(context, (signal) => restore(file, signal));
  await withSeekableFile(context, path, parent, (file) =>
    withDecryptedFile(context, argv, file, run, parent),
  );
}

/** Reads the flags that describe the member to restore and its new cluster. */
export async function readRestoredMember(
  { terminal, isEtcdctl = false }: CommandContext,
  argv: RestoreFlags,
) {
  const flag = flagReader(argv, terminal.environment);
  const settings = readServerSettings(argv, terminal.environment);
  const isEtcdMember = namesEtcdMember(flag, settings, isEtcdctl);
  const { cluster, self } = isEtcdMember
    ? await readEtcdMembers(argv, flag)
    : readNativeMembers(argv, settings);
  const hasEtcdDefault = isEtcdctl && isEtcdMember && !settings.isGiven('data-dir');
  return {
    dataDir: hasEtcdDefault ? `${self.name}.etcd` : settings.get('data-dir'),
    walDir: settings.get('wal-dir'),
    createLayout: isEtcdMember ? createLayout : undefined,
    mayRemain: isDowngradeLink,
    cluster,
    nodeId: self.id,
    token: flag('initial-cluster-token') ?? '',
  };
}

/** Returns the line that reports a finished restore. */
export function describeRestored(
  { dataDir, nodeId }: { readonly dataDir: string; readonly nodeId: number },
  clusterId: bigint,
  revision: number,
): string {
  const cluster = clusterId.toString(16).padStart(16, '0');
  return `Restored ${dataDir}: node ${nodeId} of cluster ${cluster}, revision ${revision}`;
}

/** Returns true if the member is described by etcd's flags or their defaults, not by nodes.conf. */
function namesEtcdMember(flag: FlagReader, settings: ServerSettings, isEtcdctl: boolean): boolean {
  if (flag('initial-cluster') !== undefined) return true;
  if (settings.isGiven('id') || settings.isGiven('conf')) return false;
  return isEtcdctl || MEMBER_FLAGS.some((name) => flag(name) !== undefined);
}

/** Reads the members from nodes.conf, or describes a single node. */
function readNativeMembers(argv: RestoreFlags, settings: ServerSettings): Members {
  const single = singleNode(settings);
  if (single !== undefined) return single;
  if (argv.listen !== undefined)
    rejectArguments('--listen applies only to a single node without a nodes.conf');
  const cluster = readCluster(settings);
  return { cluster, self: nodeOf(cluster, readNodeId(settings)) };
}

async function readEtcdMembers(argv: RestoreFlags, flag: FlagReader): Promise<Members> {
  if (argv.id !== undefined || argv.conf !== undefined) {
    rejectArguments('--initial-cluster cannot be combined with --id or --conf');
  }
  if (argv.listen !== undefined)
    rejectArguments("--listen does not apply to etcd's members: use --initial-advertise-peer-urls");
  const { initialCluster, readInitialFlags } = await import('../../etcd/initial-cluster.ts');
  const { optionOf } = await import('../../etcd/options.ts');
  const { withResolvedPeerUrls } = await import('../../etcd/own-urls.ts');
  const flags = new Map<string, string>();
  for (const name of [...MEMBER_FLAGS, 'initial-cluster-token']) {
    const value = flag(name);
    if (value !== undefined) flags.set(name, value);
  }
  const given = await withResolvedPeerUrls(flags);
  return initialCluster(readInitialFlags((name) => optionOf(given, name)));
}
