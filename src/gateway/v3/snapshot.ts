/**
 * etcd's Maintenance.Snapshot: streams the node's state in etcd's database format, which etcdctl,
 * etcdutl and kvorum can restore.
 *
 * As in etcd, chunks are at most 32 KiB, `remaining_bytes` counts down to 0, and the last message
 * holds only the checksum.
 */

import { DIAL_TIMEOUT_MS } from '../../../include/client.ts';
import { type EtcdRelease, STREAM_QUEUED_BYTES_MAX } from '../../../include/gateway.ts';
import type { Log } from '../../../include/log.ts';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import { downloadSnapshot } from '../../client/operations/snapshot-download.ts';
import type { SnapshotResponse } from '../../etcd/schema/maintenance.ts';
import { type Call, failCall, OK } from '../calls/call.ts';
import { memberIdOf } from '../calls/member-id.ts';
import type { NodeClient } from '../calls/node-client.ts';

/** Maximum chunk size per message, as in etcd. */
const BLOB_BYTES_MAX = 32 * 1024;

/** Streams a snapshot of the node's own state. */
export function streamSnapshot(
  node: NodeClient,
  { clusterVersion, isBefore36 }: EtcdRelease,
  call: Call<SnapshotResponse>,
  log: Log,
): void {
  // The response carries the storage version, which has no patch number.
  new SnapshotCall(node, isBefore36 ? '' : clusterVersion, call).run(log).then(
    () => call.end(OK),
    (error) => failCall(call, error),
  );
}

class SnapshotCall {
  readonly #node: NodeClient;
  readonly #version: string;
  readonly #call: Call<SnapshotResponse>;
  readonly #abort = new AbortController();
  /** Resumes sending once the call's queue has drained. */
  #onDrained: (() => void) | undefined = undefined;
  #sentBytes = 0;

  constructor(node: NodeClient, version: string, call: Call<SnapshotResponse>) {
    this.#node = node;
    this.#version = version;
    this.#call = call;
    call.onDrain = () => this.#onDrained?.();
    call.onEnded = () => {
      this.#abort.abort(new KvorumError(ErrorCode.Stopped, 'kvorum: the snapshot was cancelled'));
      this.#onDrained?.();
    };
  }

  async run(log: Log): Promise<void> {
    // Imported lazily, since most gateways never send a snapshot.
    const { saveDatabase } = await import('../../etcd/store/export.ts');
    const { endpoint, clock, openStream, router } = this.#node;
    const { principal } = this.#call;
    const dialOptions = { endpoint, clock, openStream, dialTimeoutMs: DIAL_TIMEOUT_MS };
    const from = { ...dialOptions, credentials: router.credentials, principal };
    const { signal } = this.#abort;
    await saveDatabase(clock, memberIdOf, async (format) => {
      await downloadSnapshot(from, (piece) => this.#take(piece, format.databaseBytes), {
        signal,
        format,
      });
      if (format.dropsQuotas) log.warn("a snapshot in etcd's format drops quotas and rate limits");
    });
  }

  async #take(piece: Buffer, databaseBytes: number): Promise<void> {
    for (let offset = 0; offset < piece.length; offset += BLOB_BYTES_MAX) {
      const blob = piece.subarray(offset, offset + BLOB_BYTES_MAX);
      this.#sentBytes += blob.length;
      this.#send(blob, Math.max(0, databaseBytes - this.#sentBytes));
    }
    while (!this.#call.isEnded && this.#call.queuedBytes >= STREAM_QUEUED_BYTES_MAX) {
      await new Promise<void>((resolve) => {
        this.#onDrained = resolve;
      });
    }
  }

  #send(blob: Buffer, remaining: number): void {
    if (this.#call.isEnded) return;
    const version = this.#version;
    this.#call.send({ header: undefined, remaining_bytes: remaining, blob, version });
  }
}
