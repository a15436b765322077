/** Watches keys through etcd's JSON gateway. */

import { ApiError, errorOf, type Pair, readStream } from './api-client.ts';
import { isLoginRequired, readLogin } from './login.ts';

/** An event of a watch; a put when it has no type. */
export type WatchEvent = { readonly type?: 'DELETE'; readonly kv: Pair };

/** The key range and start revision of a watch. */
export type Watched = {
  readonly key: string;
  readonly range_end?: string;
  readonly start_revision: string;
};

/** One message of the watch response. */
type WatchMessage = {
  readonly result: {
    readonly created?: boolean;
    readonly canceled?: boolean;
    readonly cancel_reason?: string;
    readonly compact_revision?: string;
    readonly events?: readonly WatchEvent[];
  };
};

/** Thrown when a watch's start revision has been compacted. */
export class CompactedError extends ApiError {
  /** The oldest available revision. */
  readonly revision: string;

  constructor(revision: string) {
    super(11, 'The requested revision has been compacted.');
    this.revision = revision;
  }
}

/**
 * Delivers each change to a key or range from a start revision. Rejects with an AbortError when
 * `signal` aborts.
 *
 * @param onEvents receives the events of a revision
 * @param onCaughtUp called once all past events have been delivered
 * @throws ApiError
 */
async function watch(
  watched: Watched,
  onEvents: (events: readonly WatchEvent[]) => void,
  signal: AbortSignal,
  onCaughtUp: () => void,
): Promise<void> {
  const login = readLogin();
  await readStream<WatchMessage>(
    'v3/watch',
    [{ create_request: watched }, { progress_request: {} }],
    ({ result }) => {
      const { events, created, canceled, compact_revision, cancel_reason } = result;
      if (compact_revision !== undefined) throw new CompactedError(compact_revision);
      if (canceled === true) {
        const reason = cancel_reason?.replace(/^rpc error: .*? desc = /, '');
        throw errorOf(2, reason ?? 'the node cancelled the watch', login);
      }
      if (events !== undefined) onEvents(events);
      else if (created !== true) onCaughtUp();
    },
    signal,
  );
}

/**
 * Delivers the past changes to a key or range from a start revision, and then ends.
 *
 * @param onEvents receives the events of a revision, and returns false if it has had enough
 * @throws ApiError
 */
export async function replay(
  watched: Watched,
  onEvents: (events: readonly WatchEvent[]) => boolean,
  signal: AbortSignal,
): Promise<void> {
  const done = new AbortController();
  const end = (): void => done.abort();
  const either = AbortSignal.any([signal, done.signal]);
  await watch(watched, (events) => onEvents(events) || end(), either, end).catch((cause: Error) => {
    if (!done.signal.aborted) throw cause;
  });
}

/** Delay before a watch that has failed is tried again. */
const RECONNECT_MS = 1_000;

/** The receiver of a lasting watch. */
export type Watcher = {
  /** Returns the revision at which to start. */
  readonly findStart: () => Promise<string>;
  readonly onEvents: (events: readonly WatchEvent[]) => void;
  /** Receives a message while the watch is interrupted, and '' once it recovers. */
  readonly onStatus: (message: string) => void;
  /** Called if undelivered events were compacted. Returns the revision at which to resume. */
  readonly onCompacted: (oldestRevision: string) => Promise<string>;
};

/**
 * Watches until `signal` aborts. After any error, such as an outage or a revoked permission, it
 * tries again, and resumes where it stopped.
 */
export async function keepWatching(
  range: Omit<Watched, 'start_revision'>,
  { findStart, onEvents, onStatus, onCompacted }: Watcher,
  signal: AbortSignal,
): Promise<void> {
  let start_revision = '';
  const deliver = (events: readonly WatchEvent[]): void => {
    const last = events.at(-1);
    if (last !== undefined) start_revision = String(Number(last.kv.mod_revision) + 1);
    onEvents(events);
  };
  const skipCompacted = async (cause: Error): Promise<void> => {
    if (!(cause instanceof CompactedError)) throw cause;
    start_revision = await onCompacted(cause.revision);
  };
  while (!signal.aborted) {
    let reason = '';
    try {
      start_revision ||= await findStart();
      const watched = { ...range, start_revision };
      await watch(watched, deliver, signal, () => onStatus('')).catch(skipCompacted);
    } catch (cause) {
      reason = (cause as Error).message;
    }
    if (signal.aborted) return;
    const status = `Live updates are interrupted. ${reason} Reconnecting…`;
    if (!isLoginRequired.peek()) onStatus(start_revision === '' ? reason : status);
    await new Promise((resolve) => setTimeout(resolve, RECONNECT_MS));
  }
}
