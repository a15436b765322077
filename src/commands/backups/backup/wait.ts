/** `kvorum backup wait`: waits until the backup has every write that was acknowledged before. */

import { setTimeout as sleep } from 'node:timers/promises';
import type { ArgumentsCamelCase } from 'yargs';
import { RIVAL_TIMELINES_ERROR } from '../../../../include/backup.ts';
import type { OperatorClient } from '../../../../include/client.ts';
import type { BackupView } from '../../../../include/dashboard.ts';
import { Role } from '../../../../include/node.ts';
import { ErrorCode, type StatusReply } from '../../../../include/rpc.ts';
import { unlessAborted } from '../../../base/abort.ts';
import { createSystemClock } from '../../../base/clock.ts';
import { hasCode, messageOf } from '../../../base/errors.ts';
import { backupViewOf } from '../../../client/operations/backup-view.ts';
import { ClusterMonitor } from '../../../client/operations/cluster-monitor.ts';
import { numberOf } from '../../../client/operations/node-rates.ts';
import { inOneHistory } from '../../../client/operations/one-history.ts';
import { isTransient } from '../../../client/operations/retry.ts';
import { rejectPositionals } from '../../line/arguments.ts';
import { type CommandContext, openInvocation } from '../../line/context.ts';
import { CommandError, ExitCode } from '../../line/errors.ts';
import { untilInterrupted } from '../../line/interrupts.ts';

const TIMEOUT_MS = 600_000;
const POLL_MS = 200;

/** Runs `kvorum backup wait`. */
export async function waitForBackup(context: CommandContext, argv: ArgumentsCamelCase) {
  rejectPositionals(argv, 2);
  const { client } = await openInvocation(context, argv, undefined, 'history');
  await untilInterrupted(context, async (outer) => {
    const view = await inOneHistory(client, outer, (signal) =>
      untilBackedUp(client, signal, argv.timeout as number | undefined),
    );
    context.terminal.write(`Backed up to revision ${view.revision} in ${view.target}\n`);
  });
}

/**
 * Polls the members' metrics until the backup reaches the cluster's current log index, and the
 * leader has found its files in the target since this call.
 *
 * @throws CommandError, KvorumError
 */
export async function untilBackedUp(
  client: OperatorClient,
  signal: AbortSignal,
  timeoutMs: number = TIMEOUT_MS,
): Promise<BackupView> {
  const clock = createSystemClock();
  const startMs = clock.nowMs();
  const deadlineMs = startMs + timeoutMs;
  const monitor = new ClusterMonitor(client, clock);
  let index: number | undefined;
  for (;;) {
    // A linearizable read: the member that serves it has then applied every acknowledged write.
    if (index === undefined) await unlessAborted(signal, client.members());
    const waitedSeconds = (clock.nowMs() - startMs) / 1_000;
    const nodes = await unlessAborted(signal, monitor.poll());
    if (nodes.every(({ sample }) => sample === undefined)) await checkPermission(client, signal);
    index ??= appliedIndexOf(nodes.map(({ status }) => status));
    const view = backupViewOf(nodes);
    const { sample } = nodes.find(({ nodeId }) => nodeId === view?.nodeId) ?? {};
    const backedUpIndex = (sample && numberOf(sample, 'kvorum_backup_log_index')) ?? -1;
    const checkAge = (sample && numberOf(sample, 'kvorum_backup_check_age_seconds')) ?? Infinity;
    if (view && index !== undefined && backedUpIndex >= index && checkAge <= waitedSeconds) {
      return view;
    }
    if (view === undefined && nodes.every((node) => node.sample !== undefined)) {
      throw new CommandError(ExitCode.Error, 'backups are off: set --backup-target on members');
    }
    if (clock.nowMs() >= deadlineMs) {
      const reason = timeoutReason(view?.error ?? '');
      throw new CommandError(ExitCode.Error, `the backup did not catch up in time: ${reason}`);
    }
    await sleep(POLL_MS);
  }
}

/** Explains a timeout by the leader's backup error, unless that error delays no upload. */
export function timeoutReason(backupError: string): string {
  const isCause = backupError !== '' && !backupError.startsWith(RIVAL_TIMELINES_ERROR);
  return isCause ? backupError : 'raise --timeout, and see `kvorum status`';
}

/** Throws the reason why no member reports its metrics, unless waiting may help. */
async function checkPermission(client: OperatorClient, signal: AbortSignal): Promise<void> {
  await client.metrics({ signal }).catch((error: unknown) => {
    if (hasCode(error, ErrorCode.PermissionDenied)) {
      const remedy = 'reading the state of the backup needs the root role';
      throw new CommandError(ExitCode.Error, `${messageOf(error)}: ${remedy}`);
    }
    if (!isTransient(error)) throw error;
  });
}

/** Returns the highest applied index, or undefined without the leader's, as the others may lag. */
export function appliedIndexOf(
  statuses: readonly (Pick<StatusReply, 'role' | 'appliedIndex'> | undefined)[],
): number | undefined {
  if (!statuses.some((status) => status?.role === Role.Leader)) return undefined;
  return Math.max(...statuses.map((status) => status?.appliedIndex ?? 0));
}
