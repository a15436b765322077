/** Shows the state of backups, and downloads the file that `kvorum snapshot save` writes. */

import { useSignal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import type { MemberLog } from '../../../include/dashboard.ts';
import { ApiError, fromBase64, getJson, readLines } from '../api-client.ts';
import { BackupStatus } from '../backup-status.tsx';
import { showBytes } from '../format.ts';
import { readClusterView } from '../member-names.ts';
import { usePolled } from '../polled.ts';
import type { Attempt } from '../use-action.ts';
import type { SectionProps } from './cluster.ts';

const POLL_MS = 3_000;

/** Number of chunks merged into the Blob at a time, so that the browser can keep them on disk. */
const PIECES_MAX = 1_000;

/** One line of the snapshot response. */
type Piece = {
  readonly result?: { readonly remaining_bytes?: string; readonly blob?: string };
  readonly error?: { readonly grpc_code: number; readonly message: string };
};

/** Download progress in bytes. */
type Progress = { readonly done: number; readonly all: number };

export function Backups({ cluster, attempt }: SectionProps) {
  const view = usePolled(POLL_MS, readClusterView).value.value;
  const logs = usePolled(POLL_MS, () => getJson<MemberLog[]>('log')).value.value;
  return (
    <>
      <h1>Backups</h1>
      <div class="cards">
        {view !== undefined && <BackupStatus backup={view.backup} logs={logs} />}
        <Download revision={cluster.revision} attempt={attempt} />
      </div>
    </>
  );
}

type DownloadProps = {
  /** The current revision, used in the file name. */
  readonly revision: number;
  readonly attempt: Attempt;
};

function Download({ revision, attempt }: DownloadProps) {
  const progress = useSignal<Progress | undefined>(undefined);
  const leaving = useRef(new AbortController());
  useEffect(() => () => leaving.current.abort(), []);
  const save = async (): Promise<void> => {
    leaving.current = new AbortController();
    const onProgress = (done: number, all: number): void => {
      progress.value = { done, all };
    };
    await attempt(async () => {
      const file = await download(onProgress, leaving.current.signal);
      if (file !== undefined) saveFile(file, `kvorum-${revision}.db`);
    });
    progress.value = undefined;
  };
  const now = progress.value;
  return (
    <section class="card">
      <h2>Snapshot</h2>
      <p class="quiet">
        Download a snapshot of all keys, leases, users and roles while the node keeps serving. To
        create a new cluster from it, run <code>kvorum snapshot restore</code>. The file has etcd's
        format, which drops quotas and rate limits.
      </p>
      {now === undefined ? (
        <button type="button" class="main" onClick={() => void save()}>
          Download a backup
        </button>
      ) : (
        <p class="row">
          <progress aria-label="Backup" value={now.done} max={Math.max(now.all, 1)} />
          {showBytes(now.done)} of about {showBytes(now.all)}
          <button type="button" onClick={() => leaving.current.abort()}>
            Cancel
          </button>
        </p>
      )}
    </section>
  );
}

/** Downloads the snapshot. Returns undefined if the download was cancelled. */
async function download(
  onProgress: (done: number, all: number) => void,
  signal: AbortSignal,
): Promise<Blob | undefined> {
  let whole = new Blob([]);
  let pieces: BlobPart[] = [];
  const keep = (): void => {
    whole = new Blob([whole, ...pieces]);
    pieces = [];
  };
  let done = 0;
  onProgress(0, 0);
  const onLine = (line: string): void => {
    const { result = {}, error }: Piece = JSON.parse(line);
    if (error !== undefined) throw new ApiError(error.grpc_code, error.message);
    const piece = fromBase64(result.blob);
    done += piece.length;
    pieces.push(piece as BlobPart);
    if (pieces.length < PIECES_MAX) return;
    keep();
    onProgress(done, done + Number(result.remaining_bytes ?? 0));
  };
  try {
    await readLines('v3/maintenance/snapshot', '{}', onLine, signal);
  } catch (cause) {
    if (signal.aborted) return undefined;
    throw cause;
  }
  keep();
  return whole;
}

/** Saves a file as a browser download. */
function saveFile(file: Blob, name: string): void {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(file);
  link.download = name;
  link.click();
  // Give the browser time to start the download.
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}
