/** A live feed of the changes to a key range. */

import { useSignal } from '@preact/signals';
import { fromBase64 } from '../api-client.ts';
import { ErrorAlert } from '../error-alert.tsx';
import { showNumber } from '../format.ts';
import { showKey } from '../key-text.ts';
import { useAbortedEffect } from '../leaving.ts';
import { keepWatching, type WatchEvent } from '../watch.ts';
import { previewOf } from './preview.ts';

/** Number of recent changes shown. */
const SHOWN_MAX = 100;

/** One change in the feed. */
type Line = { readonly revision: string; readonly key: Uint8Array; readonly text: string };

type ChangesProps = {
  readonly range: { readonly key: string; readonly range_end: string };
  /** The first revision to show. */
  readonly from: number;
  readonly onOpen: (key: Uint8Array) => void;
};

export function Changes({ range, from, onOpen }: ChangesProps) {
  const shown = useSignal<readonly Line[]>([]);
  const count = useSignal(0);
  const errorMessage = useSignal('');
  const gap = useSignal('');
  useAbortedEffect((signal) => {
    let waiting: Line[] = [];
    // Render at most once per frame, however many events arrive.
    const draw = (): void => {
      count.value += waiting.length;
      shown.value = [...waiting.reverse(), ...shown.value].slice(0, SHOWN_MAX);
      waiting = [];
    };
    const onEvents = (events: readonly WatchEvent[]): void => {
      if (waiting.length === 0) requestAnimationFrame(draw);
      for (const event of events) waiting.push(lineOf(event));
    };
    const onStatus = (reason: string): void => {
      errorMessage.value = reason;
    };
    const onCompacted = async (oldestRevision: string): Promise<string> => {
      gap.value = ` Changes before revision ${oldestRevision} were compacted, and may be missing.`;
      return oldestRevision;
    };
    const findStart = async (): Promise<string> => String(from);
    return keepWatching(range, { findStart, onEvents, onStatus, onCompacted }, signal);
  }, []);
  return (
    <>
      <p class="quiet" role="status">
        {count.value === 0 ? 'No changes yet.' : `${showNumber(count.value)} changes.`}
        {gap.value}
      </p>
      <ErrorAlert text={errorMessage.value} />
      <ol class="changes">
        {shown.value.map(({ revision, key, text }) => (
          <li key={`${revision} ${key}`}>
            <span class="quiet">{revision}</span>
            <button type="button" class="name" onClick={() => onOpen(key)}>
              {showKey(key)}
            </button>
            <span>{text}</span>
          </li>
        ))}
      </ol>
    </>
  );
}

function lineOf({ type, kv }: WatchEvent): Line {
  const text = type === undefined ? previewOf(kv) : 'deleted';
  return { revision: kv.mod_revision, key: fromBase64(kv.key), text };
}
