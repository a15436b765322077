/** Collections: the keys under a prefix, with typed values. See include/client-values.ts. */

import type { Client, Watcher } from '../../../include/client.ts';
import {
  type Change,
  type ChangeOptions,
  type ChangeSet,
  type Codec,
  type Collection,
  type Entry,
  InvalidValueError,
  type ListOptions,
  type TypedKey,
  type Updated,
  type UpdateOptions,
  type WriteOptions,
} from '../../../include/client-values.ts';
import { EventKind, type KeyValue, type WatchEvent } from '../../../include/kvstore.ts';
import { unlessAborted } from '../../base/abort.ts';
import { notify } from '../operations/callbacks.ts';
import { writeWhenPrepared } from '../operations/prepared-write.ts';
import { backOff } from '../operations/retry.ts';
import { runtimeOf } from '../operations/runtime.ts';
import {
  checkType,
  type Fields,
  invalidArgument,
  knownOptions,
  TYPES,
} from '../requests/argument-checks.ts';
import { CALL_FIELDS, GET_FIELDS, VIEW_FIELDS } from '../requests/option-fields.ts';
import { applyChange, typedKey } from './codecs.ts';
import { openLiveView } from './live-view.ts';
import { byRevision } from './revisions.ts';

const { lease, number, signal, string } = TYPES;

const READ_FIELDS: Fields = { ...GET_FIELDS, ...CALL_FIELDS };
const LIST_FIELDS: Fields<ListOptions> = { ...GET_FIELDS, ...CALL_FIELDS, limit: number };
const WRITE_FIELDS: Fields<WriteOptions> = { ...CALL_FIELDS, lease, ttlSeconds: number };
const UPDATE_FIELDS: Fields<UpdateOptions> = {
  ...WRITE_FIELDS,
  raw: TYPES.boolean,
  repair: TYPES.boolean,
};
const CHANGE_FIELDS: Fields<ChangeOptions> = {
  startRevision: number,
  signal,
  onInvalid: TYPES.function,
};

/** Creates a collection. @param client must support `ttlSeconds` */
export function createCollection<T>(
  client: Client,
  prefix: string,
  codec: Codec<T>,
): Collection<T> {
  checkType("a collection's prefix", string, prefix);
  const at = (key: string): TypedKey<T> => {
    checkType('key', string, key);
    return typedKey(client, prefix + key, codec);
  };
  const keyOf = (pair: KeyValue): string => pair.key.toString('utf8', Buffer.byteLength(prefix));
  const entryOf = async (pair: KeyValue): Promise<Entry<T>> => {
    const { createRevision, modRevision, version } = pair;
    const key = keyOf(pair);
    return { key, value: await at(key).decode(pair.value), createRevision, modRevision, version };
  };
  const entry: Collection<T>['entry'] = async (key, options) => {
    const pair = await client.get(at(key).key, knownOptions('get', options, READ_FIELDS));
    return pair === undefined ? undefined : await unlessAborted(options?.signal, entryOf(pair));
  };
  const changeOf = async ({ kind, kv }: WatchEvent): Promise<Change<T>> =>
    kind === EventKind.Delete
      ? { kind: 'delete', key: keyOf(kv), value: undefined }
      : { kind: 'put', key: keyOf(kv), value: (await entryOf(kv)).value };
  return {
    at,
    entry,
    get: async (key, options) => (await entry(key, options))?.value,
    list: async (options) => {
      const known = { ...knownOptions('list', options, LIST_FIELDS), prefix: true };
      const entries: Entry<T>[] = [];
      let revision = 0;
      for await (const page of client.pages(prefix, known)) {
        revision = page.revision;
        for (const pair of page.kvs) entries.push(await unlessAborted(known.signal, entryOf(pair)));
      }
      return { revision, entries };
    },
    ...writeMethods(client, at, codec),
    watch: (options) => {
      const { onInvalid, ...known } = knownOptions('watch', options, CHANGE_FIELDS);
      const watcher = client.watch(prefix, { ...known, prefix: true });
      const close = (): Promise<void> => watcher.close();
      return {
        created: watcher.created,
        close,
        [Symbol.asyncDispose]: close,
        [Symbol.asyncIterator]: () => changeSets(watcher, changeOf, onInvalid, known.signal),
      };
    },
    view: async (options) => {
      const decode = (key: string, bytes: Buffer): Promise<T> => at(key).decode(bytes);
      const source = { client, prefix, keyOf, decode };
      return await openLiveView(source, knownOptions('view', options, VIEW_FIELDS));
    },
  };
}

function writeMethods<T>(
  client: Client,
  at: (key: string) => TypedKey<T>,
  codec: Codec<T>,
): Pick<Collection<T>, 'put' | 'create' | 'delete' | 'update'> {
  return {
    put: async (name, value, options) => {
      const typed = at(name);
      const known = knownOptions('put', options, WRITE_FIELDS);
      const put = (bytes: Buffer) => client.put(typed.key, bytes, known);
      const encode = () => typed.encode(value);
      const { revision } = await writeWhenPrepared(client, known, [typed.key], encode, put);
      return { revision };
    },
    create: async (name, value, options) => {
      const typed = at(name);
      const known = knownOptions('create', options, WRITE_FIELDS);
      const create = (bytes: Buffer) =>
        client.compareAndSwap(typed.key, { absent: true }, bytes, known);
      const encode = () => typed.encode(value);
      return (await writeWhenPrepared(client, known, [typed.key], encode, create)).succeeded;
    },
    delete: async (name, options) => {
      const { key } = at(name);
      return (await client.delete(key, knownOptions('delete', options, CALL_FIELDS))).deleted > 0;
    },
    update: async (name, change, options) => {
      checkType('update: the second argument', TYPES.function, change);
      const known = knownOptions('update', options, UPDATE_FIELDS);
      return await unlessAborted(known.signal, update(client, at(name), codec, change, known));
    },
  };
}

/** A conflict means that another writer succeeded, so some caller always makes progress. */
async function update<T>(
  client: Client,
  typed: TypedKey<T>,
  codec: Codec<T>,
  change: (current: T | undefined) => T | Promise<T>,
  { raw: isRaw = false, repair: repairs = false, ...options }: UpdateOptions,
): Promise<Updated<T>> {
  if (repairs && !isRaw) throw invalidArgument('the option repair needs raw: true');
  const mode = { isRaw, repairs };
  const { key } = typed;
  const { lease: _lease, ttlSeconds: _ttlSeconds, ...call } = options;
  const run = async (current: T | undefined): Promise<T> => {
    call.signal?.throwIfAborted();
    return await change(current);
  };
  for (let conflictCount = 0; ; conflictCount += 1) {
    const pair = await client.get(key, call);
    const history = runtimeOf(client).restoredSignal();
    const created = pair === undefined ? await run(undefined) : undefined;
    if (pair === undefined && created === undefined) return { value: created as T, revision: 0 };
    const edit = pair === undefined ? async () => created as T : run;
    const { value, bytes } = await applyChange(typed, codec, pair?.value, edit, mode);
    if (history.aborted) continue;
    if (pair?.value.equals(bytes)) return { value, revision: pair.modRevision };
    const expected = { modRevision: pair?.modRevision ?? 0 };
    const put = pair === undefined ? options : { ...call, ignoreLease: true };
    const { succeeded, revision } = await client.compareAndSwap(key, expected, bytes, put);
    if (succeeded) return { value, revision };
    await backOff(conflictCount, call.signal, client);
  }
}

async function* changeSets<T>(
  watcher: Watcher,
  changeOf: (event: WatchEvent) => Promise<Change<T>>,
  onInvalid: ChangeOptions['onInvalid'],
  signal: AbortSignal | undefined,
): AsyncGenerator<ChangeSet<T>> {
  const skip = (error: unknown): [] => {
    if (onInvalid === undefined || !(error instanceof InvalidValueError)) throw error;
    void notify('onInvalid', () => onInvalid(error));
    return [];
  };
  try {
    for await (const batch of watcher) {
      for (const { revision, events } of byRevision(batch.events)) {
        const decoding = Promise.all(events.map((event) => changeOf(event).catch(skip)));
        const changes = (await unlessAborted(signal, decoding)).flat();
        if (changes.length > 0) yield { revision, changes };
      }
    }
  } catch (error) {
    if (signal?.aborted !== true) throw error;
  }
}
