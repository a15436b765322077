/**
 * Reads the keys in a snapshot or a backup target, without a cluster.
 *
 * The whole backup is first loaded into a temporary store, as in a restore. So it is verified
 * before any key is used, every format gives the same results, and its size does not fill the heap.
 */

import { statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import type { ArgumentsCamelCase } from 'yargs';
import { BackupError } from '../../../include/backup.ts';
import { type Client, PAGE_BYTES } from '../../../include/client.ts';
import type { RangeRequest, Store } from '../../../include/kvstore.ts';
import { KvorumError, type RangeReply } from '../../../include/rpc.ts';
import { planRestore } from '../../backup/restore/plan.ts';
import { fillFromPlan } from '../../backup/restore/restore.ts';
import { openTemporaryStore, type TemporaryStore } from '../../backup/restore/temporary-store.ts';
import { isUrl } from '../../backup/target/location.ts';
import type { Target } from '../../backup/target/target.ts';
import { codeOf, codeTextOf } from '../../base/errors.ts';
import { rangeRequest } from '../../client/requests/key-requests.ts';
import { rangeAfter } from '../../client/requests/range-cursor.ts';
import type { CommandContext } from '../line/context.ts';
import { CommandError, ExitCode, rejectArguments } from '../line/errors.ts';
import { withInterruptCleanup } from '../line/interrupts.ts';
import { ProgressLine, progressBar } from '../terminal/progress-line.ts';
import { requireTimeline, type Selection, withTarget } from './backup/open-backup.ts';
import { withDecryptedFile } from './snapshot/decrypted-file.ts';
import { openSnapshot } from './snapshot/open-snapshot.ts';
import { withSeekableFile } from './snapshot/seekable-file.ts';

/** One revision of a backup, which is read like a cluster. */
export type SavedKeys = Pick<Client, 'range' | 'pages'> & { readonly revision: number };

/** Which backup to read, and which of its states. */
export type SavedSource = Selection & {
  /** A snapshot file, - for stdin, or a target. Undefined stands for KVORUM_BACKUP_TARGET. */
  readonly location: string | undefined;
  /** Chooses a timeline of a target, if `id` names none. */
  readonly findTimeline?: (target: Target) => Promise<string | undefined>;
};

/** Opens a backup for the duration of `use`. @throws CommandError */
export async function withSavedKeys(
  context: CommandContext,
  argv: ArgumentsCamelCase,
  source: SavedSource,
  use: (saved: SavedKeys) => Promise<void>,
): Promise<void> {
  const { location, goal } = source;
  const { store, close } =
    location !== undefined && isSnapshot(location)
      ? await loadSnapshot(context, argv, location, source)
      : await loadTarget(context, argv, source);
  try {
    await use(keysAt(store, goal.revision ?? store.revision()));
  } finally {
    await close();
  }
}

/** @throws CommandError for a path that does not exist or cannot be reached */
function isSnapshot(location: string): boolean {
  if (location === '-') return true;
  if (isUrl(location)) return false;
  try {
    return !statSync(location).isDirectory();
  } catch (cause) {
    const what =
      codeOf(cause) === 'ENOENT' ? 'does not exist' : `cannot be read (${codeTextOf(cause)})`;
    const remedy = 'give a snapshot file or a backup target, and check that its disk is mounted';
    throw new CommandError(ExitCode.BadFile, `${location} ${what}: ${remedy}`);
  }
}

function loadTarget(
  context: CommandContext,
  argv: ArgumentsCamelCase,
  { location, id, goal, findTimeline }: SavedSource,
): Promise<TemporaryStore> {
  return withTarget(context, argv, location, async ({ reader, readerFor, line }) => {
    const chosen = id || (await findTimeline?.(reader.target));
    const timeline = await requireTimeline(reader, chosen, goal.timeMs);
    const plan = await planRestore(reader, timeline, { ...goal, isKeysOnly: true });
    const fill = fillFromPlan(readerFor(plan.sizeBytes), plan);
    return openTemporaryStore(fill, tmpdir()).finally(() => line.clear());
  });
}

async function loadSnapshot(
  context: CommandContext,
  argv: ArgumentsCamelCase,
  path: string,
  { id, goal }: Selection,
): Promise<TemporaryStore> {
  if (id !== undefined || goal.timeMs !== undefined) {
    rejectArguments('a snapshot has no timelines or times: choose a revision, or a backup target');
  }
  const line = new ProgressLine(context.terminal);
  const load = (file: string): Promise<TemporaryStore> =>
    withInterruptCleanup(context, async (signal) => {
      const showing = (what: string) => (doneBytes: number, sizeBytes: number) => {
        signal.throwIfAborted();
        if (line.isTty) line.show(`${what} ${progressBar(doneBytes, sizeBytes)}`);
      };
      const skipsHash = argv['skip-hash-check'] === true;
      const { fill } = await openSnapshot(file, showing('checking'), skipsHash);
      return openTemporaryStore(fill(showing('reading')), tmpdir());
    });
  try {
    return await withSeekableFile(context, path, tmpdir(), (file) =>
      withDecryptedFile(context, argv, file, load),
    );
  } catch (cause) {
    throw cause instanceof BackupError ? new CommandError(ExitCode.BadFile, cause.message) : cause;
  } finally {
    line.clear();
  }
}

/** @throws CommandError if the store does not have the revision */
function keysAt(store: Store, revision: number): SavedKeys {
  const [oldest, latest] = [Math.max(1, store.compactRevision()), store.revision()];
  if (revision < oldest || revision > latest) {
    const held = `the backup holds revisions ${oldest} to ${latest}`;
    throw new CommandError(ExitCode.Error, `cannot read revision ${revision}: ${held}`);
  }
  const read = (request: RangeRequest): RangeReply => {
    const result = store.range({ ...request, revision });
    if (typeof result === 'number') throw new KvorumError(result);
    // No member has responded, and etcd's ids are unsigned.
    return { clusterId: 0n, nodeId: 0, term: store.applied().term, ...result };
  };
  return {
    revision,
    range: async (key, options = {}) => read(rangeRequest(key, options)),
    async *pages(key, options) {
      const paging = { pageBytes: PAGE_BYTES, uncounted: true };
      let request: RangeRequest | undefined = rangeRequest(key, { ...options, ...paging });
      while (request !== undefined) {
        const page = read(request);
        yield { revision, kvs: page.kvs };
        request = rangeAfter(request, page);
      }
    },
  };
}
