/**
 * `kvorum snapshot save FILE`: saves one node's state to a file.
 *
 * The data is written to FILE.part, synced and then renamed, so FILE is either complete or absent.
 */

import { constants, type FileHandle, open, rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { Client, SnapshotOptions } from '../../../include/client.ts';
import { KvorumError } from '../../../include/rpc.ts';
import { formatByteSize } from '../../base/byte-size.ts';
import { createSystemClock } from '../../base/clock.ts';
import type { CommandContext } from '../line/context.ts';
import { CommandError, ExitCode } from '../line/errors.ts';
import { withInterruptCleanup } from '../line/interrupts.ts';
import { Progress, ProgressLine, progressBar } from '../terminal/progress-line.ts';

/** Owner-only access, because a snapshot holds every value. */
const FILE_MODE = 0o600;

/**
 * Saves a snapshot of the node at the client's only endpoint.
 *
 * @param format kvorum's format holds everything; etcd's omits what etcd does not support
 */
export async function saveSnapshot(
  context: CommandContext,
  client: Client,
  path: string,
  format: 'kvorum' | 'etcd',
): Promise<void> {
  const draft = `${path}.part`;
  const save = async (signal: AbortSignal): Promise<void> => {
    if (format === 'kvorum') return download(context, client, draft, { signal });
    const { saveDatabase } = await import('../../etcd/store/export.ts');
    const { memberIdOf } = await import('../../gateway/calls/member-id.ts');
    await saveDatabase(createSystemClock(), memberIdOf, (format) =>
      download(context, client, draft, { signal, format }),
    );
  };
  try {
    await withInterruptCleanup(context, save);
    await rename(draft, path);
    await syncDirectory(dirname(path));
  } catch (cause) {
    await rm(draft, { force: true });
    if (cause instanceof KvorumError) throw new CommandError(ExitCode.Interrupted, cause.message);
    if (!(cause instanceof Error && 'syscall' in cause)) throw cause;
    throw new CommandError(ExitCode.BadFile, `could not write ${path}: ${cause.message}`);
  }
  context.terminal.write(`Snapshot saved at ${path}\n`);
}

async function download(
  { terminal }: CommandContext,
  client: Client,
  draft: string,
  options: SnapshotOptions,
): Promise<void> {
  const { dbSizeInUseBytes } = await client.status();
  const line = new ProgressLine(terminal);
  const progress = new Progress(line);
  let doneBytes = 0;
  const file = await open(draft, 'w', FILE_MODE);
  try {
    const saved = await client.snapshot(async (piece) => {
      await writeAll(file, piece);
      doneBytes += piece.length;
      progress.show(doneBytes, Math.max(dbSizeInUseBytes, doneBytes), formatByteSize);
    }, options);
    await file.sync();
    const { revision, nodeId, sizeBytes } = saved;
    line.show(`${progressBar(sizeBytes, sizeBytes)}, revision ${revision} of node ${nodeId}`);
    line.end();
  } finally {
    await file.close();
  }
}

async function writeAll(file: FileHandle, bytes: Buffer): Promise<void> {
  for (let rest = bytes; rest.length > 0; ) {
    const { bytesWritten } = await file.write(rest);
    rest = rest.subarray(bytesWritten);
  }
}

async function syncDirectory(path: string): Promise<void> {
  const directory = await open(path, constants.O_RDONLY);
  try {
    await directory.sync();
  } finally {
    await directory.close();
  }
}
