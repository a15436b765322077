/**
 * Reads the files of etcd's v2 API, and holds the view model of one. Writes are conditional on the
 * file still having the displayed index. There is no watch, so each write reads the file again.
 */

import { signal } from '@preact/signals';
import { ApiError, getJson, sendDelete, sendPut, UNTIL_DONE } from '../api-client.ts';
import type { Draft } from './draft.ts';

/** A v2 file or directory. */
export type V2Node = {
  /** Left out for the root. */
  readonly key?: string;
  readonly dir?: boolean;
  readonly value?: string;
  /** Seconds left. */
  readonly ttl?: number;
  readonly nodes?: readonly V2Node[];
  readonly modifiedIndex?: number;
  readonly createdIndex?: number;
};

function urlOf(path: string): string {
  return `v2/keys${path.split('/').map(encodeURIComponent).join('/')}`;
}

/** Reads a file, or a directory with its children. @throws ApiError */
export async function readNode(path: string, signal: AbortSignal): Promise<V2Node> {
  return (await getJson<{ node: V2Node }>(`${urlOf(path)}?sorted=true`, signal)).node;
}

function decode(bytes: Uint8Array): string {
  return new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes);
}

export class V2Model {
  /** The displayed file; undefined if there is none. */
  readonly shown = signal<V2Node | undefined>(undefined);
  /** The file at the last read; undefined if it did not exist. */
  readonly newest = signal<V2Node | undefined>(undefined);
  /** Counts the values that have replaced the editor's text. A save does not replace it. */
  readonly replacedCount = signal(0);
  readonly #path: string;
  /** The unsaved edit, if there is one. */
  #draft: Draft | undefined;

  constructor(path: string) {
    this.#path = path;
  }

  /** Reads the file, and shows it unless there is an unsaved edit. @throws ApiError */
  async load(signal: AbortSignal): Promise<void> {
    const found = await this.#read(signal);
    // The edit may be stored, by a save that failed during an outage.
    const isSettled = this.#draft === undefined || found?.value === decode(this.#draft.bytes());
    if (isSettled) this.catchUp();
  }

  /** Records the unsaved edit. */
  edit(draft: Draft | undefined): void {
    this.#draft = draft;
  }

  /** Shows the file as it was last read, and drops the unsaved edit. */
  catchUp(): void {
    this.#draft = undefined;
    this.shown.value = this.newest.value;
    this.replacedCount.value += 1;
  }

  /** Writes a value if the file is still the same as `base`. */
  async save(bytes: Uint8Array, base: V2Node | undefined = this.shown.value): Promise<void> {
    const value = decode(bytes);
    // Resend the TTL, or the file would never expire.
    const form = base?.ttl === undefined ? { value } : { value, ttl: String(base.ttl) };
    const [result] = await Promise.allSettled([sendPut(this.#urlAt(base), form)]);
    const reading = this.#read(UNTIL_DONE);
    const found = await (result.status === 'rejected' ? reading.catch(() => undefined) : reading);
    // This includes a write whose response was lost. Any other value is another client's.
    if (found?.value === value) this.shown.value = found;
    else if (result.status === 'rejected') throw result.reason;
  }

  /** Saves the unsaved edit over the newest file. */
  async overwrite(): Promise<void> {
    if (this.#draft !== undefined) await this.save(this.#draft.bytes(), this.newest.value);
  }

  /** Deletes the file if it still has the displayed index. */
  async remove(): Promise<void> {
    try {
      await sendDelete(this.#urlAt(this.shown.value));
      this.newest.value = undefined;
      this.catchUp();
    } catch (cause) {
      // The deletion's own error says more.
      await this.load(UNTIL_DONE).catch(() => {});
      throw cause;
    }
  }

  #urlAt(base: V2Node | undefined): string {
    return `${urlOf(this.#path)}?prevIndex=${base?.modifiedIndex}`;
  }

  async #read(signal: AbortSignal): Promise<V2Node | undefined> {
    this.newest.value = await readNode(this.#path, signal).catch((cause: Error) => {
      if (!(cause instanceof ApiError && cause.reason === 'Key not found')) throw cause;
      return undefined;
    });
    return this.newest.value;
  }
}
