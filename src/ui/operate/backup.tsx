/** Shows the state of backups, and downloads the file that `kvorum snapshot save` writes. */

import { effect, signal } from '@preact/signals';
import { ActionButton } from '../action-controls.tsx';
import { fromBase64, readStream } from '../api-client.ts';
import { BackupStatus } from '../backup-status.tsx';
import { showBytes } from '../format.ts';
import { hasUserLeft } from '../login-form.tsx';
import { usePolled } from '../polled.ts';
import { readLogs } from '../timeline.ts';
import type { SectionProps } from './cluster.ts';

const POLL_MS = 3_000;

/** Number of chunks merged into the Blob at a time, so that the browser can keep them on disk. */
const PIECES_MAX = 1_000;

/** One message of the snapshot response. */
type Piece = { readonly result: { readonly remaining_bytes?: string; readonly blob?: string } };

/** A download in progress. `allBytes` is 0 until the node has sent the first chunk. */
type Progress = {
  readonly doneBytes: number;
  readonly allBytes: number;
  readonly cancel: () => void;
};

/** The download belongs to the tab, so that it continues on other pages. */
const progress = signal<Progress | undefined>(undefined);

effect(() => {
  if (!hasUserLeft.value) return;
  progress.peek()?.cancel();
  // The reload that follows must not ask whether to give up the download.
  progress.value = undefined;
});

addEventListener('beforeunload', (event) => {
  if (progress.value !== undefined) event.preventDefault();
});

export function Backups({ cluster: { view, revision }, isStale }: SectionProps) {
  const logs = usePolled(POLL_MS, readLogs).value.value;
  return (
    <>
      <h1>Backups</h1>
      <div class="cards">
        <BackupStatus backup={view.backup} logs={logs} isStale={isStale} />
        <Download name={`kvorum-${revision}.db`} />
      </div>
    </>
  );
}

function Download({ name }: { name: string }) {
  return (
    <section class="card">
      <h2>Snapshot</h2>
      <p class="quiet">
        Download a snapshot of all keys, leases, users and roles while the node keeps serving. To
        create a new cluster from it, run <code>kvorum snapshot restore</code>. The file has etcd's
        format. kvorum also restores its deny rules, quotas and rate limits, which etcd ignores.
      </p>
      <ActionButton class="main" onPress={() => save(name)}>
        Download a backup
      </ActionButton>
    </section>
  );
}

/** Shows the download's progress, on every page. */
export function DownloadProgress() {
  if (progress.value === undefined) return null;
  const { doneBytes, allBytes, cancel } = progress.value;
  return (
    <div class="row download" role="status">
      {allBytes === 0 ? (
        'The node is preparing the snapshot…'
      ) : (
        <>
          Downloading the snapshot: {showBytes(doneBytes)} of about {showBytes(allBytes)}
          <progress aria-label="Backup" value={doneBytes} max={allBytes} />
        </>
      )}
      <button type="button" onClick={cancel}>
        Cancel
      </button>
    </div>
  );
}

/** Downloads the snapshot and saves it, unless the user cancels. */
async function save(name: string): Promise<void> {
  if (progress.value !== undefined) throw new Error('A download is already in progress.');
  const cancelling = new AbortController();
  const onProgress = (doneBytes: number, allBytes: number): void => {
    progress.value = { doneBytes, allBytes, cancel: () => cancelling.abort() };
  };
  try {
    saveFile(await download(onProgress, cancelling.signal), name);
  } catch (cause) {
    if (cancelling.signal.aborted) return;
    throw new Error(`The download failed. ${(cause as Error).message}`, { cause });
  } finally {
    progress.value = undefined;
  }
}

async function download(
  onProgress: (doneBytes: number, allBytes: number) => void,
  signal: AbortSignal,
): Promise<Blob> {
  let whole = new Blob([]);
  let pieces: BlobPart[] = [];
  const keep = (): void => {
    whole = new Blob([whole, ...pieces]);
    pieces = [];
  };
  let done = 0;
  onProgress(0, 0);
  const onPiece = ({ result }: Piece): void => {
    const piece = fromBase64(result.blob);
    done += piece.length;
    pieces.push(piece as BlobPart);
    if (pieces.length >= PIECES_MAX) keep();
    onProgress(done, done + Number(result.remaining_bytes ?? 0));
  };
  await readStream('v3/maintenance/snapshot', [{}], onPiece, signal);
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
