/**
 * The view model of one key: the displayed pair, the latest pair, and the actions on the key.
 * Writes are conditional on the key still having the displayed revision.
 */

import { signal } from '@preact/signals';
import {
  callGateway,
  fromBase64,
  isTransient,
  type Pair,
  type RangeResponse,
  readGateway,
  toBase64,
  UNTIL_DONE,
} from '../api-client.ts';
import { dismissOutageError } from '../use-action.ts';
import { keepWatching, type WatchEvent } from '../watch.ts';
import type { Draft } from './draft.ts';
import { type KeyHistory, readHistory } from './history.ts';

export class KeyModel {
  /** The displayed pair. After a deletion it is the key's last pair. */
  readonly shown = signal<Pair | undefined>(undefined);
  /** The key's current pair; undefined if it does not exist. */
  readonly newest = signal<Pair | undefined>(undefined);
  /** The key's history; undefined until it is requested. */
  readonly history = signal<KeyHistory | undefined>(undefined);
  /** Why the key cannot be read or watched; empty if it can. */
  readonly errorMessage = signal('');
  /** Counts the values that have replaced the editor's text. A save does not replace it. */
  readonly replacedCount = signal(0);
  /** The saves in flight. */
  readonly savingCount = signal(0);
  readonly #key: string;
  readonly #leaving: AbortSignal;
  /** The changes of the key since the history was last in step with it. */
  #unseenCount = 0;
  /** The unsaved edit, if there is one. */
  #draft: Draft | undefined;
  /** The values of the saves that may still take effect, in base64. */
  readonly #unconfirmed: Set<string> = new Set();

  /** @param leaving aborts when the key's view is closed */
  constructor(key: Uint8Array, leaving: AbortSignal) {
    this.#leaving = leaving;
    this.#key = toBase64(key);
  }

  /** Loads the key and watches it until `signal` aborts. */
  async open(signal: AbortSignal): Promise<void> {
    const onStatus = (message: string): void => {
      this.errorMessage.value = message;
    };
    const onEvents = (events: readonly WatchEvent[]): void => {
      for (const { type, kv } of events) this.#update(type === undefined ? kv : undefined);
    };
    const findStart = async (): Promise<string> => {
      const revision = await this.#reload(signal);
      if (this.shown.value === undefined) await this.loadHistory();
      return revision;
    };
    const watcher = { findStart, onEvents, onStatus, onCompacted: () => this.#reload(signal) };
    await keepWatching({ key: this.#key }, watcher, signal);
  }

  /** Records the unsaved edit. While there is one, other writes are not shown until `catchUp`. */
  edit(draft: Draft | undefined): void {
    this.#draft = draft;
  }

  /** Saves the unsaved edit over the newest revision. */
  async overwrite(): Promise<void> {
    if (this.#draft === undefined) return;
    return this.#save(this.newest.value?.mod_revision ?? '0', this.#draft.bytes());
  }

  /** Shows the key's current pair. */
  catchUp(): void {
    this.#replace(this.newest.value);
  }

  /** Loads the key's history. */
  async loadHistory(pageCount = this.history.value?.pageCount ?? 1): Promise<void> {
    this.history.value = await readHistory(this.#key, pageCount, this.#leaving);
  }

  /** Writes a value if the key still has the displayed revision. */
  save(value: Uint8Array): Promise<void> {
    const revision = this.newest.value === undefined ? '0' : this.shown.value?.mod_revision;
    return this.#save(revision ?? '0', value);
  }

  /** Restores an earlier value, regardless of which revision is displayed. */
  async restore(pair: Pair): Promise<void> {
    this.#replace(await this.#put(this.newest.value?.mod_revision ?? '0', valueBytes(pair)));
  }

  /** Deletes the key if it still has the displayed revision. */
  async remove(): Promise<void> {
    const revision = this.shown.value?.mod_revision ?? '0';
    const deletion = { request_delete_range: { key: this.#key } };
    await write(this.#key, revision, deletion);
    this.#update(undefined);
  }

  /** Saves the editor's text. The user may go on typing meanwhile. */
  async #save(revision: string, value: Uint8Array): Promise<void> {
    const sent = toBase64(value);
    const before = this.shown.value;
    const isRepeated = this.#unconfirmed.has(sent);
    this.#unconfirmed.add(sent);
    this.savingCount.value += 1;
    try {
      const pair = await this.#put(revision, value);
      this.#unconfirmed.clear();
      // Any other value is a later write of another client, which the view reports as such.
      if (holds(pair, sent)) this.shown.value = pair;
    } catch (cause) {
      // The watch has delivered the write, although its response was lost.
      if (this.shown.value !== before && holds(this.shown.value, sent)) return;
      if (!isTransient(cause) && !isRepeated) this.#unconfirmed.delete(sent);
      throw cause;
    } finally {
      this.savingCount.value -= 1;
    }
  }

  /** Writes a value, and returns the newest pair. */
  async #put(revision: string, value: Uint8Array): Promise<Pair | undefined> {
    // An existing key stays attached to its lease. `ignore_lease` is an error for a missing key.
    const put = { key: this.#key, value: toBase64(value), ignore_lease: revision !== '0' };
    await write(this.#key, revision, { request_put: put });
    // The watch may deliver this write before the read ends, and later ones too.
    const before = this.newest.value;
    const { kvs = [] } = await this.#read(UNTIL_DONE);
    if (this.newest.value === before) this.newest.value = kvs[0];
    return this.newest.value;
  }

  /** Shows a pair, and drops the unsaved edit. */
  #replace(pair: Pair | undefined): void {
    this.#draft = undefined;
    this.#unconfirmed.clear();
    if (this.shown.value !== undefined) this.replacedCount.value += 1;
    this.shown.value = pair;
  }

  #update(pair: Pair | undefined): void {
    if (pair?.mod_revision === this.newest.value?.mod_revision) return;
    this.newest.value = pair;
    const isEditing = this.#draft !== undefined || this.savingCount.value > 0;
    if (pair !== undefined && this.#unconfirmed.has(pair.value ?? '')) {
      this.#unconfirmed.clear();
      this.shown.value = pair;
      dismissOutageError();
    } else if (pair !== undefined && !isEditing) this.#replace(pair);
    if (this.history.value !== undefined) void this.#followHistory();
  }

  /** Loads the history again after a change, with one load at a time however busy the key is. */
  async #followHistory(): Promise<void> {
    this.#unseenCount += 1;
    if (this.#unseenCount > 1) return;
    try {
      while (this.#unseenCount > 0) {
        const count = this.#unseenCount;
        await this.loadHistory();
        this.#unseenCount -= count;
      }
    } catch {
      // The History button returns, and reports the error if it persists.
      this.history.value = undefined;
      this.#unseenCount = 0;
    }
  }

  /** Reads the key, and returns the revision from which to watch it. */
  async #reload(signal: AbortSignal): Promise<string> {
    const { kvs = [], header } = await this.#read(signal);
    this.#update(kvs[0]);
    return String(Number(header.revision ?? 0) + 1);
  }

  #read(signal: AbortSignal): Promise<RangeResponse> {
    return readGateway<RangeResponse>('kv/range', { key: this.#key }, signal);
  }
}

/** Creates a key. @throws Error if it already exists */
export function create(path: Uint8Array, value: Uint8Array): Promise<void> {
  const key = toBase64(path);
  return write(key, '0', { request_put: { key, value: toBase64(value) } });
}

/** Returns true if a key exists and has this value. @throws ApiError */
export async function hasValue(
  path: Uint8Array,
  value: Uint8Array,
  signal: AbortSignal,
): Promise<boolean> {
  const { kvs } = await readGateway<RangeResponse>('kv/range', { key: toBase64(path) }, signal);
  return holds(kvs?.[0], toBase64(value));
}

/** Returns true if there is a pair, and it has this value. @param value in base64 */
function holds(pair: Pair | undefined, value: string): boolean {
  return pair !== undefined && (pair.value ?? '') === value;
}

/** Decodes a pair's value. */
export function valueBytes({ value }: Pair): Uint8Array {
  return fromBase64(value);
}

/** Runs a write if the key still has this mod revision. 0 means that the key must not exist. */
async function write(key: string, revision: string, success: object): Promise<void> {
  const compare = { key, target: 'MOD', result: 'EQUAL', mod_revision: revision };
  const failure = { request_range: { key } };
  const response = await callGateway<{
    succeeded?: boolean;
    responses?: [{ response_range: RangeResponse }];
  }>('kv/txn', { compare: [compare], success: [success], failure: [failure] });
  if (response.succeeded === true) return;
  const [now] = response.responses?.[0].response_range.kvs ?? [];
  if (revision === '0') throw new Error('The key already exists.');
  if (now === undefined) throw new Error('Conflict: another client deleted the key.');
  throw new Error(`Conflict: another client wrote the key at revision ${now.mod_revision}.`);
}
